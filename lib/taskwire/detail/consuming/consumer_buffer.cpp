// The part of consumer_core that limits, drops and restores the deliveries that wait to be taken.
#include <taskwire/detail/consuming/consumer_core.hpp>

#include <algorithm>
#include <ranges>

#include <taskwire/detail/saving/delivery_saver.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {
namespace {

/// The least room for the deliveries that cross the cancel after an overflow. Units: bytes.
constexpr std::size_t overflow_reserve_min = std::size_t{64} << 20U;
/// About what a delivery occupies besides its own bytes.
constexpr std::size_t delivery_overhead = 256;

} // namespace

/// Stops reading from the connection while too many deliveries wait. Reading resumes as early as
/// possible, because RabbitMQ drops a connection that reads nothing for 30 s.
void consumer_core::pace() {
    const bool is_full = ready_.size() > 1 && (ready_.size() > what_.options.delivery_count_max ||
                                               ready_bytes_ > what_.options.delivery_bytes_max);
    if (!is_full || ready_.size() < reserved_count_)
        return let_input_go();
    if (!std::exchange(holds_input_up_, true))
        channel_->owner().hold_input_up(true);
}

void consumer_core::let_input_go() {
    if (std::exchange(holds_input_up_, false))
        channel_->owner().hold_input_up(false);
}

/// Ends the consumer, because the broker sends faster than the program takes deliveries. Normally
/// the channel is closed, which requeues its deliveries. With `no_ack`, that would lose the
/// deliveries in flight, so the consumer is cancelled instead. Its channel is then closed only if
/// the deliveries that still arrive exceed a reserve.
void consumer_core::overflow(bool is_too_many, std::size_t delivery_size) {
    const consumer_options& limits = options();
    const auto failure_for = [&](std::error_code code) {
        const auto limit =
            is_too_many
                ? "delivery_count_max (" + std::to_string(limits.delivery_count_max) + ")"
                : "delivery_bytes_max (" + std::to_string(limits.delivery_bytes_max) + ") bytes of";
        close_reason why{code, "more than " + limit + " deliveries waited to be taken", false,
                         spec::basic::deliver::id};
        return failure{code, std::make_shared<const close_reason>(std::move(why))};
    };
    if (!overflow_)
        overflow_ = std::make_unique<overflow_state>();
    if (!limits.no_ack ||
        overflow_->bytes > std::max(limits.delivery_bytes_max, overflow_reserve_min)) {
        end(failure_for(errc::channel_closed));
        return channel_->owner().close_channel(channel_->id());
    }
    overflow_->bytes += delivery_size + delivery_overhead;
    if (life_.wants(aim::end))
        return;
    overflow_->reason = failure_for(make_error_code(std::errc::no_buffer_space));
    stop(0, [](const failure&) {});
}

/// Drops the waiting deliveries that the broker has taken back.
void consumer_core::drop_stale_deliveries() {
    notify(consumer_event::recalled);
    if (saver_)
        saver_->on_interrupted();
    for (auto left = ready_.size(); left > 0; --left) {
        auto first = ready_.pop_front();
        if (is_stale(first))
            ready_bytes_ -= first.size();
        else
            ready_.push_back(std::move(first));
    }
    if (holds_input_up_)
        pace();
    serve_waiters();
    notify(consumer_event::interrupted);
}

/// `unacknowledged_count` is tested first, because it is an upper bound of `used_prefetch` and much
/// cheaper.
bool consumer_core::is_prefetch_used_up() const {
    const auto& machine = channel_->owner().machine();
    if (keeps_replaced_ && is_new_standby_)
        return unsettled_count() >= replaced_prefetch_;
    return prefetch_sent_ != 0 && machine.unacknowledged_count(channel_->id()) >= prefetch_sent_ &&
           machine.used_prefetch(channel_->id()) >= prefetch_sent_;
}

void consumer_core::take_back(std::vector<delivery> messages, bool were_seen) {
    if (messages.empty())
        return;
    for (const auto& message : std::views::reverse(messages)) {
        ready_bytes_ += message.size();
        if (!were_seen && message.id() == delivery_id{channel_->id(), tags_.seen})
            --tags_.seen;
    }
    const delivery_id last = messages.back();
    while (!ready_.empty() && delivery_order{}(ready_.front(), last))
        messages.push_back(ready_.pop_front());
    std::ranges::sort(messages, delivery_order{});
    for (; !messages.empty(); messages.pop_back())
        ready_.push_front(std::move(messages.back()));
    serve_waiters();
}

} // namespace taskwire::detail
