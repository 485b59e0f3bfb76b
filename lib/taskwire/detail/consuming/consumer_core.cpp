#include <taskwire/detail/consuming/consumer_core.hpp>

#include <taskwire/detail/saving/delivery_saver.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>
#include <taskwire/detail/task_format/headers.hpp>
#include <taskwire/proto/saturating.hpp>

namespace taskwire::detail {
namespace {

bool is_multiple(const spec::basic::reject& /*settlement*/) {
    return false;
}
template <class Method>
bool is_multiple(const Method& settlement) {
    return settlement.multiple;
}

} // namespace

void consumer_core::next(operation_id operation, delivery_callback done) {
    if (has_ready())
        return done.call_in_place({}, take());
    if (ended_ && ready_.empty())
        return done(ended_, {});
    watch_for_stall();
    waiters_.add(operation, std::move(done));
}

/// The timer only ends the wait: whether a delivery or the timer is first is decided on the strand.
void consumer_core::next_within(duration longest, operation_id operation,
                                optional_delivery_callback done) {
    if (has_ready())
        return done({}, take());
    watch_for_stall();
    if (ended_ && ready_.empty())
        return done(ended_, std::nullopt);
    if (longest <= duration::zero())
        return done({}, std::nullopt);
    struct limit {
        asio::steady_timer timer;
        bool is_over = false;
    };
    const auto until = std::make_shared<limit>(
        limit{asio::steady_timer{get_strand(), proto::saturating_add(now(), longest)}});
    const auto waiter = operation != 0 ? operation : next_operation();
    waiters_.add(waiter,
                 [until, done = std::move(done)](const failure& what, delivery&& got) mutable {
                     until->timer.cancel();
                     if (until->is_over)
                         done({}, std::nullopt);
                     else
                         done(what, what ? std::nullopt : std::optional{std::move(got)});
                 });
    until->timer.async_wait([self = shared_from_this(), until, waiter](std::error_code stopped) {
        if (stopped)
            return;
        until->is_over = true;
        self->waiters_.cancel(waiter);
    });
}

delivery consumer_core::take() {
    auto first = ready_.pop_front();
    ready_bytes_ -= first.size();
    tags_.seen = std::max(tags_.seen, first.delivery_tag());
    if (saver_) [[unlikely]]
        saver_->on_taken(first);
    if (holds_input_up_) [[unlikely]]
        pace();
    return first;
}

/// Waiters and ready deliveries exist together only during a hold.
void consumer_core::serve_waiters() {
    while (!waiters_.empty() && has_ready())
        waiters_.complete_first({}, take());
    if (ended_ && ready_.empty())
        waiters_.complete_all(ended_);
    notify(consumer_event::changed);
}

bool consumer_core::has_received(delivery_id message) const {
    return message.channel == channel_->id() && message.delivery_tag != 0 &&
           message.delivery_tag <= tags_.received;
}

bool consumer_core::is_stale(delivery_id which) const {
    return !what_.options.no_ack &&
           (!channel_->owner().machine().is_unacknowledged(which.channel, which.delivery_tag) ||
            (saver_ && saver_->has_taken_over(which)));
}

/// A stream never sets `redelivered`.
bool consumer_core::may_be_from_stream(bool is_redelivered) const {
    return position_.is_possible() && !what_.options.no_ack && !is_redelivered;
}

template <class Method>
settle_result consumer_core::settle(proto::channel_id where, const Method& method) {
    if (!channel_)
        return settle_result::stale;
    if (saver_ || is_multiple(method)) [[unlikely]]
        return settle_with_checks(where, method);
    return send_settlement(where, method);
}

template <class Method>
[[gnu::noinline]] settle_result consumer_core::settle_with_checks(proto::channel_id where,
                                                                  const Method& method) {
    if constexpr (requires { method.multiple; }) {
        if (method.multiple && has_received({where, method.delivery_tag})) {
            const delivery_id first{where, tags_.range_end + 1};
            tags_.range_end = std::max(tags_.range_end, method.delivery_tag);
            if ((listener_.withholds_any && listener_.withholds_any()) ||
                (saver_ && !saver_->is_empty()))
                return settle_singly(first, method);
        }
    }
    if (saver_)
        if (const auto result =
                saver_->before_settlement({where, method.delivery_tag}, requeues(method)))
            return *result;
    return send_settlement(where, method);
}

template <class Method>
TASKWIRE_INLINE settle_result consumer_core::send_settlement(proto::channel_id where,
                                                             const Method& method) {
    const auto result =
        to_settle_result(channel_->owner().settle(where, method, options().ack_delay));
    if (position_.is_possible() && result == settle_result::sent && where == channel_->id())
        position_.settled(method.delivery_tag, is_multiple(method));
    return result;
}

/// Replaces `method`, an ack or a nack with `multiple`, by a single settlement for each delivery
/// that it covers and that is not withheld. An earlier settlement with `multiple` has covered the
/// deliveries before `first`; those that it had to leave out are in `skipped_`.
template <class Method>
settle_result consumer_core::settle_singly(delivery_id first, Method method) {
    const auto last_tag = method.delivery_tag;
    method.multiple = false;
    auto result = settle_result::unknown;
    const auto settle_or_skip = [&](delivery_id message) {
        if (message.channel != first.channel ||
            !channel_->owner().machine().is_unacknowledged(message.channel, message.delivery_tag))
            return;
        if (message.delivery_tag > last_tag || is_withheld(message))
            return skipped_.push_front(message);
        method.delivery_tag = message.delivery_tag;
        result = settle(message.channel, method);
    };
    skipped_.reverse();
    std::ranges::for_each(std::exchange(skipped_, {}), settle_or_skip);
    for (auto next = first; next.delivery_tag <= last_tag; ++next.delivery_tag)
        settle_or_skip(next);
    return result;
}

void consumer_core::acknowledge(delivery_span batch, bool is_urgent) {
    if (options().no_ack)
        return;
    if (keeps_replaced_) [[unlikely]]
        hand_over_if_finished(batch);
    bool is_late = false;
    const auto acknowledge_all = [&] {
        for (const auto& message : batch)
            is_late |= settle(message.channel(), spec::basic::ack{message.delivery_tag()}) ==
                       settle_result::stale;
    };
    if (batch.size() > 1)
        channel_->owner().group_commands(acknowledge_all);
    else
        acknowledge_all();
    if (is_urgent)
        channel_->owner().write_acknowledgements();
    if (is_late)
        log(*queue_, log_level::warning,
            "a handler finished too late, so its message will be redelivered",
            "queue " + queue_name());
}

bool consumer_core::is_withheld(delivery_id message) const {
    return (listener_.withholds && listener_.withholds(message)) ||
           (saver_ && saver_->withholds(message));
}

void consumer_core::request(proto::encoded_method method, operation_id operation,
                            reply_callback done) {
    if (!channel_)
        return done({errc::channel_closed}, nullptr);
    if (keeper_.send_request)
        return keeper_.send_request(*channel_, std::move(method), operation, std::move(done));
    channel_->request(std::move(method), operation, std::move(done));
}

void consumer_core::cancel(operation_id operation) {
    if ((listener_.cancel && listener_.cancel(operation)) || (saver_ && saver_->cancel(operation)))
        return;
    if (!waiters_.cancel(operation) && !aim_waiters_.cancel(operation) &&
        !stop_waiters_.cancel(operation) && channel_)
        channel_->cancel(operation);
}

void consumer_core::abandon() {
    keeper_ = {};
    waiters_.abandon();
    aim_waiters_.abandon();
    stop_waiters_.abandon();
    notify(consumer_event::abandoned);
}

void consumer_core::on_delivery(const proto::event::delivery& arrived) {
    life_.shorten_pause();
    if (demand_ > 0) [[unlikely]] {
        --demand_;
        if (demand_ == 0)
            pause_when_full();
    }
    delivery message{arrived.channel, arrived.method, *arrived.message, queue_->records().bodies};
    set_arrival(message, channel_->owner().last_traffic_at());
    if (position_.is_possible())
        position_.delivered(message.delivery_tag(), message.stream_offset());
    tags_.received = message.delivery_tag();
    const auto& headers = arrived.message->properties.headers;
    if (message.redelivered() || saver_ || keeps_replaced_ ||
        (headers && headers->find(task_format::not_before_header))) [[unlikely]] {
        if (message.consumer_tag() == consumer_tag_)
            stop_keeping_replaced();
        note_redelivery(message);
        if (is_intercepted(message))
            return;
    }
    if (!waiters_.empty() && !is_holding_) {
        tags_.seen = tags_.received;
        if (saver_) [[unlikely]]
            saver_->on_taken(message);
        return waiters_.complete_first({}, std::move(message));
    }
    if (ended_)
        return; // the channel is closing
    const bool is_paced = what_.options.on_overflow == on_overflow::stop_reading;
    const bool is_too_many = ready_.size() >= what_.options.delivery_count_max;
    const bool is_too_large =
        !ready_.empty() && ready_bytes_ + message.size() > what_.options.delivery_bytes_max;
    if (!is_paced && (is_too_many || is_too_large) && ready_.size() >= reserved_count_)
        [[unlikely]] {
        overflow(is_too_many, message.size());
        if (ended_)
            return;
    }
    ready_bytes_ += message.size();
    ready_.extend() = std::move(message);
    if (is_paced)
        pace();
    notify(consumer_event::changed);
}

void consumer_core::end(failure why) {
    if (overflow_ && overflow_->reason && why.code == errc::cancelled)
        why = overflow_->reason;
    const bool has_close_reason = ended_.reason && ended_.code != errc::consumer_cancelled;
    if (!ended_ || (channel_ && channel_->reason() && !has_close_reason))
        ended_ = std::move(why);
    again_.cancel();
    if (stall_)
        stall_->timer.cancel();
    leave_keeper();
    serve_waiters();
    aim_waiters_.complete_all(ended_);
    why_ended_.set(ended_);
    is_raising_prefetch_ = false;
    notify(consumer_event::interrupted);
}

asio::awaitable<delivery> wait_next(std::shared_ptr<consumer_core> core) {
    auto& queue = core->queue();
    if (queue.on_strand() && core->has_ready() && queue.may_go_on())
        co_return core->take();
    co_return co_await initiate<delivery>(core, asio::use_awaitable,
                                          [](consumer_core& self, operation_id operation,
                                             auto done) { self.next(operation, std::move(done)); });
}

void drain_request::operator()(consumer_core& self, operation_id operation,
                               close_callback done) const {
    if (const auto& drain = self.listener().drain)
        drain(*this, operation, std::move(done));
    else
        self.close(operation, std::move(done));
}

template <class Method>
asio::awaitable<settle_result> settle(std::shared_ptr<consumer_core> core, proto::channel_id where,
                                      Method method) {
    if (core->queue().on_strand())
        co_return core->settle(where, method);
    co_return co_await initiate_value<settle_result>(
        core, asio::use_awaitable, [where, method](consumer_core& self, operation_id, auto done) {
            done(self.settle(where, method));
        });
}

template settle_result consumer_core::settle(proto::channel_id, const spec::basic::ack&);
template settle_result consumer_core::settle(proto::channel_id, const spec::basic::nack&);
template settle_result consumer_core::settle(proto::channel_id, const spec::basic::reject&);
template asio::awaitable<settle_result> settle(std::shared_ptr<consumer_core>, proto::channel_id,
                                               spec::basic::ack);
template asio::awaitable<settle_result> settle(std::shared_ptr<consumer_core>, proto::channel_id,
                                               spec::basic::nack);
template asio::awaitable<settle_result> settle(std::shared_ptr<consumer_core>, proto::channel_id,
                                               spec::basic::reject);

} // namespace taskwire::detail
