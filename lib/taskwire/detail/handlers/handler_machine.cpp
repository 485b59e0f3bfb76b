// The part of handler_machine that decides which call comes next.
#include <taskwire/detail/handlers/handler_machine.hpp>

#include <algorithm>

#include <taskwire/proto/saturating.hpp>

namespace taskwire::detail {
namespace {

/// The longest wait for a batch to fill up while the consumer has two subscriptions. The new one
/// may be a standby, which gets no deliveries.
constexpr std::chrono::milliseconds standby_wait_max{1'000};
/// Limits the memory of the deliveries that are taken ahead.
constexpr std::size_t lookahead_size_max = std::size_t{64} * 1024;

} // namespace

handler_machine::handler_machine(consumer_port port, const run_options& options, bool is_event_loop)
    : port_(std::move(port)),
      ready_(port_.status().ready),
      options_(options),
      is_event_loop_(is_event_loop),
      schedule_(port_, options) {}

void handler_machine::set_handlers(const handler_demand& demand) {
    const auto prefetch = port_.status().prefetch;
    if (demand.handler_count > demand_.handler_count && demand.prefetch_factor != 0)
        outgrown_prefetch_ = prefetch;
    if (free_count() == 0)
        free_since_ = port_.now();
    demand_ = demand;
    schedule_.set_demand(demand.delivery_count());
    if (demand.handler_count != 0)
        return;
    // Deliveries that wait for a retry in place go back to the front of the consumer's buffer, for
    // a later handler or for the close.
    end_pauses(never);
    for (auto& call : std::exchange(repeats_, {}))
        port_.put_back(std::move(call.batch), /*were_seen=*/true);
}

std::size_t handler_machine::free_count() const {
    const auto busy_count = running_count_ + pauses_.size() + undecided_.size();
    return demand_.handler_count - std::min<std::size_t>(demand_.handler_count, busy_count);
}

bool handler_machine::advance() {
    batch_deadline_ = never;
    if ((free_count() == 0 && !returns_unstarted_) || port_.is_on_hold())
        return false;
    if (!repeats_.empty() && has_due_repeat())
        return true;
    if (is_stopped_ && (last_batch_count_ == 0 || returned_at_ == never))
        return false; // the close returns the rest, in order
    drop_unstartable();
    if (outgrown_prefetch_ != 0) [[unlikely]]
        raise_prefetch(port_.status());
    return !ready_.empty() && (!demand_.batching || is_batch_due(*demand_.batching));
}

bool handler_machine::take_call(handler_call& call) {
    if (!advance())
        return false;
    ++running_count_;
    if (!repeats_.empty()) [[unlikely]] {
        call = std::move(repeats_.front());
        repeats_.pop_front();
        return true;
    }
    call.batch.clear();
    call.failure_count = 0;
    call.is_half = is_batch_overdue_ = false;
    last_batch_count_ -= is_stopped_ ? 1 : 0;
    const auto size = demand_.batching ? batch_size(*demand_.batching, ready_) : 1;
    call.batch.reserve(size);
    while (call.batch.size() < size)
        call.batch.push_back(port_.take());
    was_last_batch_suspect_ = demand_.batching && is_crash_suspect(call.batch.front());
    return true;
}

/// A redelivery is never taken ahead. It may be near its delivery limit, and the saver must then
/// know whether the program has seen it.
std::optional<delivery> handler_machine::take_ahead() {
    if (ready_.empty() || ready_.front().redelivered() ||
        ready_.front().size() > lookahead_size_max || port_.is_on_hold() ||
        !is_startable(ready_.front()))
        return std::nullopt;
    return port_.take();
}

bool handler_machine::is_startable(const delivery& message) const {
    return !returns_unstarted_ && arrival_of(message) > returned_at_ && !port_.is_stale(message);
}

void handler_machine::drop_unstartable() {
    while (!ready_.empty() && !is_startable(ready_.front()))
        port_.give_back(port_.take());
}

/// With `no_ack`, a message cannot be requeued, so its retries run even after a stop.
bool handler_machine::has_due_repeat() {
    while (!repeats_.empty()) {
        drop_stale(repeats_.front());
        const auto& first = repeats_.front().batch;
        if (!first.empty() && (port_.facts_of(first.front()).is_no_ack ||
                               (!is_stopped_ && is_startable(first.front()))))
            return true;
        auto batch = std::move(repeats_.front().batch);
        repeats_.pop_front();
        if (!is_stopped_) {
            std::ranges::for_each(batch, port_.give_back);
            continue;
        }
        last_batch_count_ = 0; // a last batch would merge the halves of a split batch again
        port_.put_back(std::move(batch), /*were_seen=*/true);
    }
    return false;
}

/// The prefetch is raised only while it is used up and a handler lacks work. At that moment no
/// delivery is in flight, and the size of the deliveries is known. Once the program has changed the
/// prefetch itself, the machine leaves it alone.
void handler_machine::raise_prefetch(const consumer_status& status) {
    if (status.prefetch != outgrown_prefetch_ || status.prefetch >= demand_.delivery_count()) {
        outgrown_prefetch_ = 0;
        return;
    }
    if (!status.is_prefetch_used_up || status.is_raising_prefetch || status.has_two_subscriptions ||
        status.is_ending || is_stopped_)
        return;
    // Do not prefetch more while a crash is likely: it costs each prefetched message an attempt.
    if (demand_.batching &&
        (ready_.empty() ? was_last_batch_suspect_ : is_crash_suspect(ready_.front())))
        return;
    if (!ready_.empty())
        delivery_size_ = status.ready_bytes / ready_.size();
    const std::size_t count = demand_.delivery_count(delivery_size_);
    const bool is_worthwhile =
        count == demand_.delivery_count() || count >= std::size_t{2} * status.prefetch;
    if (!is_worthwhile || ready_.size() * demand_.handler_count >= free_count() * count)
        return;
    outgrown_prefetch_ =
        static_cast<std::uint16_t>(std::min<std::size_t>(demand_.prefetch_factor * count, 65'535));
    port_.raise_prefetch(outgrown_prefetch_);
}

/// The wait for a full batch starts no earlier than the return of a handler, because only that
/// handler's acknowledgements let the broker send the rest of the batch.
bool handler_machine::is_batch_due(const batch_options& batching) {
    const auto status = port_.status();
    if (is_stopped_)
        return true;
    if (status.is_raising_prefetch && !status.is_ending)
        return false;
    if (is_batch_overdue_ || is_batch_complete(batching, status))
        return true;
    const auto wait_max = batching.wait_max;
    batch_deadline_ = proto::saturating_add(
        std::max(free_since_, arrival_of(ready_.front())),
        status.has_two_subscriptions ? std::min(wait_max, standby_wait_max) : wait_max);
    return false;
}

bool handler_machine::is_exhausted() const {
    if (!repeats_.empty() || !pauses_.empty() || !undecided_.empty())
        return false;
    return is_stopped_ || (ready_.empty() && port_.status().has_ended);
}

void handler_machine::on_returned(delivery_span batch) {
    has_last_call_failed_ = false;
    for (const auto& message : batch)
        schedule_.on_success(message.redelivered());
    if (!is_event_loop_) // acknowledge a suspect at once, or the next crash costs it an attempt
        port_.acknowledge(batch, demand_.batching && is_crash_suspect(batch.front()));
}

void handler_machine::on_unstarted(handler_call call) {
    if (call.is_repeat())
        repeats_.push_front(std::move(call));
    else
        port_.put_back(std::move(call.batch), /*were_seen=*/false);
}

void handler_machine::release() {
    if (demand_.batching && free_count() == 0)
        free_since_ = port_.now();
    --running_count_;
}

time_point handler_machine::deadline() const {
    auto next = std::min(batch_deadline_, schedule_.deadline());
    for (const auto& each : pauses_)
        next = std::min(next, each.end);
    return next;
}

void handler_machine::on_timer() {
    const auto now = port_.now();
    is_batch_overdue_ = is_batch_overdue_ || batch_deadline_ <= now;
    schedule_.requeue_due();
    end_pauses(now);
}

void handler_machine::on_interrupted() {
    schedule_.requeue_due();
    end_pauses(never);
}

void handler_machine::stop(bool finishes_ready) {
    if (!std::exchange(is_stopped_, true) && demand_.batching)
        last_batch_count_ = demand_.handler_count;
    if (finishes_ready)
        last_batch_count_ = ready_.size();
    end_pauses(never);
}

} // namespace taskwire::detail
