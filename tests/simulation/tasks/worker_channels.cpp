// How the worker takes tasks: its consumers, polls and fetches.
#include <simulation/tasks/worker.hpp>

#include <algorithm>
#include <memory>
#include <utility>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;
namespace action = tools::scheduling::action;

void worker::on_open() {
    if (is_lost_ || is_dead_)
        return;
    if (lifecycle_.is(tools::scheduling::lifecycle::phase::starting)) {
        for (std::size_t queue = 0; queue < fetch_channels_.size(); ++queue)
            scheduler_.open_queue(queue, host_.traits(queue), self_.now());
        lifecycle_.on_working(self_.now());
    }
    for (const auto& [number, each] : consumers_)
        if (each.is_wanted)
            consume(number);
    scheduler_.on_connected({.is_extendable = options_.is_broker_patient}, self_.now());
    carry_out();
}

void worker::on_lost() {
    if (is_lost_)
        return;
    unnoticed_timeouts_.clear();
    judge_.on_loss({});
    rules_.on_claims_lost({});
    scheduler_.on_disconnected(self_.now());
    for (auto& [number, each] : consumers_)
        each.channel.session = 0;
    for (task_channel& each : fetch_channels_)
        each.session = 0;
    carry_out();
    if (options_.reconnects)
        return;
    is_lost_ = true;
    fail(69);
    end_judge_.on_final_loss();
    scheduler_.on_connection_ended(self_.now());
    carry_out();
}

void worker::announce_pause(std::size_t queue, bool is_paused) {
    self_.after(all_.latency_max, [this, queue, is_paused] {
        set_paused(queue, is_paused);
        carry_out();
    });
}

void worker::set_paused(std::size_t queue, bool is_paused) {
    idle_since_.reset();
    judge_.on_paused(queue, is_paused);
    rules_.on_paused(queue, is_paused);
    scheduler_.set_paused(queue, is_paused, self_.now());
}

// --- consumers

void worker::execute(const action::subscribe& what) {
    consumers_[what.consumer] = {.channel = {&input_, 0, {what.queue, what.consumer}, true},
                                 .prefetch = what.prefetch,
                                 .is_wanted = true};
    consume(what.consumer);
}

void worker::consume(std::size_t number) {
    if (input_.session() == 0)
        return; // it will, once the connection is open
    consumer& own = consumers_.at(number);
    own.channel.session = input_.open_channel();
    broker::consumer request = receiver(own.channel);
    request.prefetch_count = own.prefetch;
    input_.send([&host = host_, session = own.channel.session, request] {
        host.consume(session, request);
    });
}

broker::consumer worker::receiver(const task_channel& on) {
    const auto back = on.over->way_back();
    return {[=, this](const delivery& next) { back([=, this] { on_delivery(on, next); }); },
            [=, this] { back([=, this] { on_overdue(on); }); },
            [=, this] { back([=, this] { on_deleted(on); }); },
            on.from.queue,
            1,
            !options_.is_broker_patient || !extends_timeout(on)};
}

/// Deliveries that cross the cancel come before its answer.
void worker::execute(const action::cancel& what) {
    consumer& own = consumers_.at(what.consumer);
    own.is_wanted = false;
    own.is_cancelling = true;
    input_.call([&host = host_, session = own.channel.session] { host.cancel(session); },
                [this, number = what.consumer](bool) {
                    self_.after(0s, [this, number] { on_unsubscribed(number); });
                });
}

void worker::on_unsubscribed(std::size_t number) {
    consumers_.at(number) = {};
    scheduler_.on_unsubscribed(number, self_.now());
    carry_out();
}

/// The broker has closed the channel, and delivers its tasks again. Only a consumer is told that
/// at once; on other channels the worker may not notice before its next poll.
void worker::on_overdue(const task_channel& on) {
    on.over->forget_channel(on.session);
    task_channel& current = on.from.consumer ? consumers_.at(*on.from.consumer).channel
                                             : fetch_channels_[on.from.queue];
    if (current.session != on.session)
        return;
    current.session = 0;
    if (!on.from.consumer && all_.roll.chance(50))
        return unnoticed_timeouts_.push_back(on);
    on_taken_back(on);
}

/// As the real driver does after each poll.
void worker::check_fetch_channels() {
    for (const task_channel& closed : std::exchange(unnoticed_timeouts_, {})) {
        const auto is_lost = [&](const auto& each) { return each.second.by.from == closed.from; };
        if (std::ranges::any_of(taken_, is_lost))
            on_taken_back(closed);
    }
}

void worker::on_taken_back(const task_channel& on) {
    judge_.on_loss(on.from);
    rules_.on_claims_lost(on.from);
    end_judge_.on_taken_back();
    lifecycle_.on_taken_back(self_.now());
    if (on.from.consumer && consumers_.at(*on.from.consumer).is_wanted)
        consume(*on.from.consumer);
    scheduler_.on_channel_lost(on.from, tools::scheduling::channel_loss::timed_out, self_.now());
    carry_out();
}

/// With several queues the worker goes on, and takes the queue up again when it is back.
void worker::on_deleted(const task_channel& on) {
    if (consumers_.at(on.from.consumer.value_or(0)).channel.session != on.session)
        return;
    const bool is_unexpected = !scheduler_.is_draining();
    judge_.on_deleted(on.from.queue);
    rules_.on_queue_deleted(on.from.queue);
    scheduler_.on_queue_deleted(on.from.queue, self_.now());
    if (options_.scheduling.has_several_queues())
        reopen_later(on.from.queue);
    else if (is_unexpected)
        fail(78);
    carry_out();
}

void worker::reopen_later(std::size_t queue) {
    self_.after(1s, [this, queue] {
        rules_.on_queue_open(queue, true);
        scheduler_.open_queue(queue, host_.traits(queue), self_.now());
        carry_out();
    });
}

// --- polls and fetches

void worker::execute(const action::poll& what) {
    ++request_count_;
    const auto counts = std::make_shared<tools::queue_counts>();
    input_.call([&host = host_, counts, what] { *counts = host.count(what.queue); },
                [=, this](bool is_answered) {
                    check_fetch_channels();
                    --request_count_;
                    rules_.on_poll_answered(what.queue, counts->ready);
                    scheduler_.on_polled(what.queue,
                                         is_answered ? std::optional(*counts) : std::nullopt,
                                         self_.now());
                    carry_out();
                });
}

worker::task_channel worker::channel_for(const action::fetch& what) {
    line& over = what.is_probe ? output_ : input_;
    task_channel& usual = fetch_channels_[what.queue];
    if (over.session() == 0)
        return {&over};
    if (what.is_probe)
        return {&over, over.open_channel(), {what.queue, {}, ++last_number_}};
    if (usual.session == 0)
        usual = {&over, over.open_channel(), {what.queue, {}, ++last_number_}};
    return {usual.over, usual.session, usual.from, what.uses_consumer};
}

/// Without a leader a probe fails after a while, and any other fetch costs the connection.
void worker::execute(const action::fetch& what) {
    ++request_count_;
    const auto finish = [this, what](std::optional<std::uint32_t> ready) {
        --request_count_;
        rules_.on_fetch_answered(what);
        scheduler_.on_fetched(what, ready, self_.now());
        carry_out();
    };
    if (what.is_probe && host_.has_alarm())
        return self_.after(0s, [finish] { finish({}); });
    const task_channel on = channel_for(what);
    const auto ready = std::make_shared<std::optional<std::uint32_t>>();
    const auto request = [&all = all_, &host = host_, on, what, ready,
                          awake_at = self_.awake_since(),
                          to = on.session == 0 ? broker::consumer{} : receiver(on)] {
        *ready = host.get(on.session, to, what.count);
        // For a while the worker may still trust a count from before the outage.
        if (!*ready &&
            all.time.now() >= std::max(host.unavailable_since(what.queue), awake_at) + 3s)
            all.coverage.check(rule::leaderless_queue, what.is_probe);
    };
    on.over->call(request, [=, this](bool is_answered) {
        if (!is_answered || *ready)
            return finish(is_answered && !what.uses_consumer ? *ready : std::nullopt);
        if (!what.is_probe) {
            input_.cut(0s, 0s);
            return finish({});
        }
        self_.after(all_.roll.between(duration{0}, duration{10s}), [=, this] {
            rules_.on_queue_open(what.queue, false);
            scheduler_.close_queue(what.queue, self_.now());
            reopen_later(what.queue);
            finish({});
        });
    });
}

} // namespace taskwire::simulation::tasks
