#include <taskwire/detail/calls/reply_queues.hpp>

#include <algorithm>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/task_format/message_id.hpp>
#include <taskwire/detail/task_format/queue_plan.hpp>
#include <taskwire/proto/refusal.hpp>

namespace taskwire::detail {
namespace {

constexpr consumer_options reply_consuming{.prefetch_count = 1'000,
                                           .delivery_bytes_max = std::size_t{4} << 20U,
                                           .on_overflow = on_overflow::stop_reading,
                                           .save_at_delivery_limit = false,
                                           .postpone_early_tasks = false};
/// After a node's crash, RabbitMQ 4 does not answer for its queues for about a minute.
constexpr std::chrono::seconds silence_max{3};
constexpr std::chrono::seconds replacement_interval{5};
constexpr std::chrono::milliseconds update_interval{100};
constexpr int deletion_count_max = 3;

} // namespace

struct reply_queues::entry : address {
    enum class stage { idle, busy, consuming };

    bool is_unavailable() const { return now() >= unavailable_from; }
    void release() {
        state = stage::idle;
        consumer = nullptr;
        if (channel)
            std::exchange(channel, nullptr)->release();
    }
    /// The broker may still have the consumer of a lost connection, and would give it every
    /// second reply. So each subscription has a higher priority than the earlier ones.
    consumer_request next_subscription() {
        consumer_request result{name, reply_consuming};
        if (const std::int32_t priority = subscription_count++; priority > 0)
            result.arguments.append("x-priority", priority);
        return result;
    }
    template <class Method>
    void request(const Method& method, close_callback done) const {
        channel->request(
            proto::encode_method(method), 0,
            [done = std::move(done)](const failure& fault, const proto::event::reply*) mutable {
                done(fault);
            });
    }

    table arguments;
    stage state = stage::idle;
    std::shared_ptr<channel_core> channel;
    std::shared_ptr<consumer_core> consumer;
    bool is_new = true; ///< it has never had a consumer
    bool may_exist = false;
    bool may_lack_replicas = false; ///< a quorum queue whose declaration was interrupted
    bool is_given_up = false;
    std::int32_t subscription_count = 0;
    int deletion_count = 0;
    time_point unavailable_from = never;
    time_point retry_at{};
    proto::growing_pause backoff{update_interval, std::chrono::seconds{2}};
};

/// Wraps a member function as a callback for another core. Cores call back in the middle of a state
/// transition, so the member function is queued and runs afterwards.
template <class Member>
auto reply_queues::deferred(Member member, entry_ptr queue) {
    return [weak = weak_from_this(), member, queue = std::move(queue)](auto&&... results) {
        if (const auto alive = weak.lock())
            alive->client_->queue().push(
                [weak, member, queue, ... kept = std::forward<decltype(results)>(results)] {
                    const auto self = weak.lock();
                    if (!self || self->is_stopped_)
                        return queue->release();
                    ((*self).*member)(queue, kept...);
                    self->update();
                });
        else if (queue->channel)
            queue->channel->release();
    };
}

reply_queues::reply_queues(std::shared_ptr<client_core> owner, std::string work_queue,
                           queue_type type, handlers report)
    : client_(std::move(owner)),
      work_queue_(std::move(work_queue)),
      type_(type),
      report_(std::move(report)),
      timer_(client_->get_strand()) {}

// --- which queues are needed

reply_queues::entry_ptr reply_queues::current() const {
    const auto found = std::find_if(queues_.rbegin(), queues_.rend(), [](const entry_ptr& each) {
        return each->state == entry::stage::consuming;
    });
    return found != queues_.rend() ? *found : nullptr;
}

bool reply_queues::is_complete() const {
    return std::ranges::all_of(queues_, [this](const entry_ptr& each) {
        return each->state == entry::stage::consuming || !is_needed(each);
    });
}

bool reply_queues::prepare() {
    if (is_ready())
        return true;
    if (is_stopped_ || on_closed_)
        return false;
    const auto is_useless = [this](const entry_ptr& each) {
        return each->is_given_up ||
               (each->is_unavailable() && !each->may_lack_replicas && now() >= replaceable_from_);
    };
    if (client_->is_connected() && std::ranges::all_of(queues_, is_useless)) {
        if (queues_.empty())
            starting_until_ = now() + silence_max;
        else
            replaceable_from_ = now() + replacement_interval;
        const auto plan =
            task_format::plan_reply_queue(work_queue_, task_format::uuid_source{}.next(), type_);
        entry& added = *queues_.emplace_back(std::make_shared<entry>());
        added.name = plan.name();
        added.arguments = table{plan.arguments()};
    }
    if (!queues_.empty() && queues_.back()->is_new && !queues_.back()->is_given_up)
        start_attempt(queues_.back());
    update_later();
    return false;
}

std::shared_ptr<const reply_queues::address> reply_queues::assign(std::uint64_t call) {
    entry_ptr queue = current();
    queue->last_call = std::max(queue->last_call, call);
    return queue;
}

bool reply_queues::is_needed(const entry_ptr& queue) const {
    if (on_closed_ || queue->is_given_up)
        return false;
    if (const entry_ptr used = current())
        return queue == used || report_.is_awaited_up_to(queue->last_call);
    return !queue->is_new || queue == queues_.back();
}

/// Runs after every event, and on a timer while a queue is being retried or retired.
void reply_queues::update() {
    for (const entry_ptr& each : std::vector(queues_)) {
        if (!each->is_new && each->is_unavailable()) {
            each->was_unavailable = true;
            last_stranded_call_ = std::max(last_stranded_call_, each->last_call);
        }
        if (each->state != entry::stage::busy && !is_needed(each))
            remove(each);
        else if (!each->is_new)
            start_attempt(each);
        if (on_closed_ || (!each->is_new && each != current()))
            update_later();
    }
    if (on_closed_ && std::ranges::all_of(queues_, &entry::is_unavailable))
        stop();
    if (!is_stopped_)
        report_.on_change();
}

void reply_queues::update_later() {
    if (std::exchange(is_timer_set_, true))
        return;
    timer_.expires_after(update_interval);
    timer_.async_wait([weak = weak_from_this()](std::error_code) {
        if (const auto self = weak.lock()) {
            self->is_timer_set_ = false;
            self->update();
        }
    });
}

// --- subscribing

void reply_queues::start_attempt(const entry_ptr& queue) {
    if (queue->state != entry::stage::idle || now() < queue->retry_at || !client_->is_connected())
        return;
    queue->state = entry::stage::busy;
    client_->open_channel(0, [queue, on_opened = deferred(&reply_queues::on_channel, queue)](
                                 const failure& fault, std::shared_ptr<channel_core> opened) {
        queue->channel = std::move(opened);
        on_opened(fault);
    });
}

void reply_queues::on_channel(const entry_ptr& queue, const failure& fault) {
    if (!is_needed(queue))
        return fault ? on_removed(queue, fault) : remove(queue);
    if (fault.code == errc::channels_exhausted && queue->is_new)
        return on_subscribed(queue, fault);
    // A failure to open a channel concerns the connection, and says nothing about the queue.
    if (fault)
        return retry_later(queue, fault);
    if (std::exchange(queue->may_exist, true))
        queue->unavailable_from = std::min(queue->unavailable_from, now() + silence_max);
    if (!queue->is_new) // declaring it again would hide the loss of its replies
        return on_declared(queue, {});
    queue->request(
        spec::queue::declare{.queue = queue->name, .durable = true, .arguments = queue->arguments},
        deferred(&reply_queues::on_declared, queue));
}

void reply_queues::on_declared(const entry_ptr& queue, const failure& fault) {
    if (fault) {
        queue->may_exist = is_outage(fault);
        queue->may_lack_replicas = queue->may_exist && type_ == queue_type::quorum;
        return on_subscribed(queue, fault);
    }
    if (queue->may_lack_replicas) { // consuming from it could close the connection
        queue->unavailable_from = never;
        return remove(queue);
    }
    queue->consumer = std::make_shared<consumer_core>(client_->queue(), queue->next_subscription());
    queue->consumer->start(queue->channel, 0, deferred(&reply_queues::on_subscribed, queue));
}

void reply_queues::on_subscribed(const entry_ptr& queue, const failure& fault) {
    if (is_outage(fault)) {
        if (fault.code == errc::request_timed_out || proto::is_away_answer(reason_of(fault)))
            queue->unavailable_from = now();
        return retry_later(queue, fault);
    }
    starting_until_ = {};
    queue->unavailable_from = never;
    if (fault) {
        // If only a replacement is refused, the calls wait for the earlier queue.
        const bool is_reported =
            is_needed(queue) && (!queue->is_new || std::ranges::all_of(queues_, &entry::is_new));
        queue->release();
        queue->is_given_up = true;
        if (is_reported)
            report_.on_lost(*queue, fault, queue->is_new);
        return;
    }
    queue->state = entry::stage::consuming;
    queue->is_new = false;
    queue->backoff.reset();
    queue->consumer->next(0, deferred(&reply_queues::on_replies, queue));
    report_.on_attempt(*queue, {});
}

void reply_queues::retry_later(const entry_ptr& queue, const failure& fault) {
    starting_until_ = {};
    queue->release();
    queue->retry_at = now() + queue->backoff.next();
    if (!queue->is_unavailable())
        queue->unavailable_from = never;
    if (is_needed(queue))
        report_.on_attempt(*queue, fault);
}

/// When a subscription ends, the next attempt shows whether the queue is still there.
void reply_queues::on_replies(const entry_ptr& queue, const failure& fault, const delivery& first) {
    if (queue->state != entry::stage::consuming) // it is being deleted
        return;
    if (fault) {
        queue->release();
        // A new subscription would get that reply again.
        queue->is_given_up = fault.code == errc::message_too_large;
        if (queue->is_given_up)
            report_.on_lost(*queue, fault, false);
        return;
    }
    const auto consumer = queue->consumer;
    delivery_id last = first;
    report_.on_reply(first);
    while (!is_stopped_ && consumer->has_ready()) {
        const delivery next = consumer->take();
        last = next;
        report_.on_reply(next);
    }
    consumer->settle(last.channel, spec::basic::ack{last.delivery_tag, true});
    consumer->next(0, deferred(&reply_queues::on_replies, queue));
}

/// Declares each queue passively on its consumer's channel, where the answer arrives after all
/// earlier deliveries. A second consumer would belong to a lost connection, and holds replies until
/// the broker notices that loss.
void reply_queues::check_drained(std::function<void(bool)> done) {
    if (!is_ready() || !is_complete())
        return done(false);
    struct tally {
        std::function<void(bool)> done;
        std::size_t left;
        bool is_drained = true;
    };
    auto checked_queues = queues_;
    std::erase_if(checked_queues,
                  [](const entry_ptr& each) { return each->state != entry::stage::consuming; });
    const auto totals = std::make_shared<tally>(tally{std::move(done), checked_queues.size()});
    const auto count = [totals](const failure& fault, const proto::event::reply* answer) {
        using counts = spec::queue::declare_ok;
        const auto found = fault ? counts{} : proto::decoded<counts>(answer->arguments);
        totals->is_drained &= found.message_count == 0 && found.consumer_count == 1;
        if (--totals->left == 0)
            totals->done(totals->is_drained);
    };
    for (const entry_ptr& each : checked_queues)
        each->channel->request(proto::encode_method(spec::queue::declare{
                                   .queue = each->name, .passive = true, .durable = false}),
                               0, count);
}

// --- deleting

void reply_queues::remove(const entry_ptr& queue) {
    queue->is_given_up = true;
    if (!queue->may_exist)
        return forget(queue);
    // A quorum queue is costly, so try again to delete it as soon as another reply queue works,
    // which proves that a majority of the nodes is up.
    const bool is_quorum = type_ == queue_type::quorum;
    if (is_quorum && is_ready())
        queue->unavailable_from = now() + silence_max;
    if (queue->is_unavailable() || !client_->is_connected())
        return is_quorum && !on_closed_ ? queue->release() : forget(queue);
    queue->retry_at = {};
    if (!queue->channel)
        return start_attempt(queue);
    queue->state = entry::stage::busy;
    queue->unavailable_from = now() + silence_max;
    // Cancel the consumer first. A cancel by the broker would be logged as a warning.
    if (queue->consumer)
        queue->consumer->stop(0, [](const failure&) {});
    queue->request(spec::queue::delete_{.queue = queue->name},
                   deferred(&reply_queues::on_removed, queue));
}

void reply_queues::on_removed(const entry_ptr& queue, const failure& fault) {
    if (type_ != queue_type::quorum || !is_outage(fault) ||
        ++queue->deletion_count == deletion_count_max)
        return forget(queue);
    queue->release();
    queue->is_given_up = true;
    queue->unavailable_from = now();
}

void reply_queues::forget(const entry_ptr& queue) {
    queue->release();
    std::erase(queues_, queue);
}

void reply_queues::close(callback<> done) {
    on_closed_ = std::move(done);
    client_->queue().push([weak = weak_from_this()] {
        if (const auto self = weak.lock())
            self->update();
    });
}

void reply_queues::stop() {
    is_stopped_ = true;
    timer_.cancel();
    for (const entry_ptr& each : std::exchange(queues_, {}))
        each->release();
    if (on_closed_)
        on_closed_();
}

} // namespace taskwire::detail
