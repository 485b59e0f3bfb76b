// The part of loop_core that starts, changes and cancels consumers.
#include <taskwire/detail/loop/loop_core.hpp>

#include <algorithm>

namespace taskwire::detail {
namespace {

constexpr std::chrono::milliseconds alarm_check_interval{100};

} // namespace

void loop_core::consume(std::uint64_t number, consumer_request subscription,
                        loop_consumers::handlers program) {
    if (is_closing_)
        return program.on_end({errc::connection_closed});
    ++consumer_count_;
    program.on_end = [this, on_end = std::move(program.on_end)](const failure& reason) {
        const bool is_asked_for = reason.code == errc::cancelled ||
                                  (is_closing_ && reason.code == errc::connection_closed);
        on_end(is_asked_for ? failure{} : reason);
        --consumer_count_;
        continue_closing();
    };
    unopened_.emplace(number, unopened_consumer{std::move(subscription), std::move(program)});
    add_step([this, number] { open_consumer(number); });
}

void loop_core::open_consumer(std::uint64_t number) {
    const auto found = unopened_.find(number);
    if (is_closing_ || found == unopened_.end())
        return on_consumer_opened(number, {errc::cancelled}, nullptr);
    client_->open_consumer(found->second.subscription, found->second.operation,
                           std::bind_front(&loop_core::on_consumer_opened, this, number));
}

void loop_core::on_consumer_opened(std::uint64_t number, const failure& fault,
                                   std::shared_ptr<consumer_core> core) {
    if (is_delayed_by_alarm(fault))
        return open_consumer(number);
    if (auto consumer = unopened_.extract(number); consumer && fault)
        consumer.mapped().program.on_end(fault);
    else if (consumer)
        consumers_.add(number, std::move(core), std::move(consumer.mapped().program));
    finish_step();
}

/// The step does not await the result: a consumer may wait minutes for an unavailable queue.
void loop_core::change_consumer(std::uint64_t number, consumer_change change, close_callback done) {
    if (is_closing_)
        return done({errc::connection_closed});
    callback<> step = [this, number, change = std::move(change), done = std::move(done)]() mutable {
        if (auto* core = consumers_.prepare_change(number))
            change(*core, std::move(done));
        else
            done({errc::cancelled});
        finish_step();
    };
    add_step([this, next = std::move(step)]() mutable { after_alarm(std::move(next)); });
}

/// A request during an alarm would time out, and close the consumer's channel.
void loop_core::after_alarm(callback<> next) {
    if (!client_->is_blocked() || is_closing_)
        return next();
    step_timer_.expires_after(alarm_check_interval);
    step_timer_.async_wait(
        [this, step = std::move(next)](std::error_code) mutable { after_alarm(std::move(step)); });
}

void loop_core::cancel(std::uint64_t number, std::chrono::milliseconds drain_timeout) {
    if (!cancellations_.try_emplace(number, thread_.get_strand()).second)
        return;
    watch_cancellation(number, drain_timeout);
    add_step([this, number] {
        const auto done = [this, number](const failure&) {
            cancellations_.erase(number);
            finish_step();
        };
        if (auto* core = consumers_.find(number))
            core->stop(0, done);
        else
            done({});
    });
    if (client_->last_fault() || after_outcomes_)
        cancel_out_of_turn(number);
}

/// During a resource alarm the broker does not read a basic.cancel. An alarm can start at any time,
/// so this check repeats until the cancellation is done.
void loop_core::watch_cancellation(std::uint64_t number, std::chrono::milliseconds timeout) {
    auto& timer = cancellations_.at(number);
    timer.expires_at(deadline_after(std::max(timeout, alarm_check_interval)));
    timer.async_wait([this, number, timeout](std::error_code stopped) {
        if (stopped || !cancellations_.contains(number))
            return;
        if (client_->is_connected() && !client_->is_blocked())
            return watch_cancellation(number, timeout);
        cancel_out_of_turn(number);
        if (auto* core = consumers_.find(number))
            core->stop_waiting_for_cancel();
    });
}

void loop_core::cancel_all_out_of_turn() {
    for (auto next = cancellations_.begin(); next != cancellations_.end();)
        cancel_out_of_turn((next++)->first);
}

/// Cancels a consumer without waiting for earlier steps. The consumer ends at once if there is no
/// connection, or if the consumer has not been opened yet.
void loop_core::cancel_out_of_turn(std::uint64_t number) {
    if (auto* core = consumers_.find(number))
        return core->stop(0, [](const failure&) {});
    if (const auto consumer = unopened_.extract(number)) {
        client_->cancel(consumer.mapped().operation);
        consumer.mapped().program.on_end({errc::cancelled});
    }
}

} // namespace taskwire::detail
