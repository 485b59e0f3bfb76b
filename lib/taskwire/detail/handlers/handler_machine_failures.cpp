// The part of handler_machine that decides what follows an exception. A bad message must not affect
// others, unless their order matters. `plan_failure` and `splits_batch` have the rules.
#include <taskwire/detail/handlers/handler_machine.hpp>

#include <algorithm>
#include <iterator>

#include <taskwire/proto/saturating.hpp>

namespace taskwire::detail {

/// The header x-stream-offset does not prove that the queue is a stream: a message that was copied
/// from a stream keeps it.
void handler_machine::on_threw(handler_call call, handler_failure thrown) {
    const delivery& last = call.batch.back();
    const auto facts = port_.facts_of(last);
    if (!facts.may_be_stream || facts.is_stream || port_.is_stale(last))
        return decide(std::move(call), thrown);
    undecided_.push_back({std::move(call), std::move(thrown)});
    if (undecided_.size() == 1)
        port_.probe_queue_type();
}

void handler_machine::on_probed() {
    for (auto& [call, thrown] : std::exchange(undecided_, {}))
        decide(std::move(call), thrown);
}

void handler_machine::drop_stale(handler_call& call) const {
    std::erase_if(call.batch, [this](const delivery& each) { return port_.is_stale(each); });
}

void handler_machine::decide(handler_call call, const handler_failure& thrown) {
    const bool has_failed_before = std::exchange(has_last_call_failed_, true);
    if (call.batch.size() > 1)
        return decide_batch(std::move(call), thrown);
    const delivery& message = call.batch.front();
    const bool was_early_retry = schedule_.count_early_retry(message.redelivered());
    if (port_.is_stale(message))
        return;
    if (call.failure_count == 0)
        call.failure_count = returned_counts_.recall(message).value_or(0);

    auto facts = port_.facts_of(message);
    facts.failure_count = ++call.failure_count;
    facts.is_permanent = thrown.is_permanent;
    const auto action = plan_failure(options_, facts);
    if (action == failure_action::retry_in_place)
        return retry_in_place(std::move(call), facts.failure_count - 1);
    if (action != failure_action::requeue)
        return port_.give_up(message, action, thrown.cause, call.failure_count);
    const auto pause_end = schedule_.add(message, has_failed_before, was_early_retry);
    if (!is_event_loop_ && !is_stopped_ && !port_.status().is_ending && pause_end > port_.now())
        pauses_.push_back({pause_end});
}

/// Halving finds one bad message among n with about 2 log n calls.
void handler_machine::decide_batch(handler_call call, const handler_failure& thrown) {
    drop_stale(call);
    auto& batch = call.batch;
    if (batch.empty())
        return;
    if (!call.is_half && batch.size() > 1 &&
        !splits_batch(++call.failure_count, thrown.is_permanent, batch.back().redelivered()))
        return retry_in_place(std::move(call), 0);
    const auto middle = batch.begin() + static_cast<std::ptrdiff_t>((batch.size() + 1) / 2);
    handler_call second_half{{std::move_iterator{middle}, std::move_iterator{batch.end()}}};
    second_half.is_half = true;
    batch.erase(middle, batch.end());
    repeats_.push_front(std::move(second_half));
    repeats_.push_front({.batch = std::move(batch), .is_half = true});
}

void handler_machine::retry_in_place(handler_call call, std::uint64_t earlier_count) {
    const delivery& first = call.batch.front();
    const auto now = port_.now();
    const auto end = std::min(proto::saturating_add(now, grown_pause(options_, earlier_count)),
                              latest_retry(first, port_.facts_of(first)));
    schedule_.note_hold(end);
    const bool is_stopping = is_stopped_ || port_.status().is_ending;
    pauses_.push_back({is_stopping ? now : end, std::move(call)});
    if (is_stopping)
        end_pauses(now);
}

/// A delivery is requeued instead of retried in place if the handlers are stopping, or if the
/// broker's acknowledgement timeout is near.
void handler_machine::end_pauses(time_point due_by) {
    const bool is_stopping = is_stopped_ || port_.status().is_ending;
    const auto ended = std::ranges::stable_partition(
        pauses_, [&](const pause& each) { return each.end > due_by; });
    std::vector<pause> ended_pauses{std::move_iterator{ended.begin()},
                                    std::move_iterator{ended.end()}};
    pauses_.erase(ended.begin(), ended.end());
    for (auto& [end, retry] : ended_pauses) {
        drop_stale(retry);
        if (retry.batch.empty())
            continue;
        const auto facts = port_.facts_of(retry.batch.front());
        if (facts.is_no_ack ||
            (!is_stopping && port_.now() < latest_retry(retry.batch.front(), facts)))
            repeats_.push_front(std::move(retry));
        else
            return_to_queue(retry);
    }
}

/// After a stop, the consumer may still be subscribed, and a requeued message would only come back
/// to it behind the others. The requeue is then postponed, so that the close normally returns the
/// message. A delivery from a stream is always left to the close.
void handler_machine::return_to_queue(const handler_call& call) {
    const auto facts = port_.facts_of(call.batch.front());
    const bool is_ending = port_.status().is_ending;
    const bool is_stopping = is_stopped_ || is_ending;
    if (facts.is_stream || (is_stopping && facts.needs_order))
        returned_at_ = never;
    else if (!is_stopping)
        returned_at_ = std::max(returned_at_, port_.now());
    if (facts.is_stream)
        return;
    if (call.batch.size() == 1)
        returned_counts_.remember(call.batch.front(), call.failure_count);
    for (const auto& message : call.batch)
        if (is_stopped_ && !is_ending)
            schedule_.add_at(message, latest_retry(call.batch.front(), facts));
        else
            port_.requeue(message);
}

void handler_machine::on_copy_refused(const delivery& message) {
    const auto facts = port_.facts_of(message);
    if (facts.is_no_ack || port_.is_stale(message))
        return;
    if (facts.needs_order)
        schedule_.add_at(message, earliest_requeue(options_, message, facts.limits, port_.now()));
    else
        schedule_.add(message, /*has_failed_before=*/false, /*was_early_retry=*/false);
}

bool handler_machine::withholds_any() const {
    return !undecided_.empty() || !pauses_.empty() || !repeats_.empty() || !schedule_.is_empty();
}

bool handler_machine::withholds(delivery_id message) const {
    const auto contains = [message](const handler_call& call) {
        return std::ranges::contains(call.batch, message, &delivery::id);
    };
    return schedule_.contains(message) || std::ranges::any_of(repeats_, contains) ||
           std::ranges::any_of(pauses_, contains, &pause::retry) ||
           std::ranges::any_of(undecided_, contains, &undecided_failure::call);
}

} // namespace taskwire::detail
