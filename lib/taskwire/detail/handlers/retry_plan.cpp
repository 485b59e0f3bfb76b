#include <taskwire/detail/handlers/retry_plan.hpp>

#include <algorithm>
#include <array>

#include <taskwire/proto/saturating.hpp>

namespace taskwire::detail {
namespace {

constexpr std::uint64_t batch_attempts_max = 3;
constexpr std::array pause_factors{1, 1, 1, 8, 25, 50};
constexpr std::chrono::milliseconds pause_unit_max{1'000};

/// The number of attempts after which a message that is retried in place is given up; 0 means
/// never. The queue does not count retries in place, so this function applies its delivery limit
/// instead.
std::uint64_t attempts_of_queue(const run_options& options, const failure_facts& facts) {
    const declared_queue& queue = facts.declared;
    const bool is_uncounted =
        options.on_throw == on_throw::requeue_uncounted && facts.has_free_requeue;
    if (!facts.needs_order || !queue.may_be_quorum || facts.is_stream || is_uncounted)
        return 0;
    const auto limit =
        queue.delivery_limit.value_or(queue.has_dead_letter_exchange ? default_delivery_limit : -1);
    return limit < 0 ? 0 : static_cast<std::uint64_t>(std::max<std::int64_t>(limit, 1));
}

/// A stream has no reject, and RabbitMQ 3.10 closes the connection at one.
/// *Source*: RabbitMQ, rabbit_stream_queue.erl, settle.
failure_action discarding_action(const failure_facts& facts) {
    return facts.is_stream || facts.is_no_ack ? failure_action::skip : failure_action::reject;
}

/// What happens to a message after its last attempt. A temporary queue has no failed queue unless
/// the program names one: the failed queue would outlive it, and nobody would look there.
failure_action last_action(const failure_facts& facts) {
    const bool is_dead_lettered = facts.declared.has_dead_letter_exchange && !facts.is_no_ack;
    const bool has_failed_queue =
        facts.names_failed_queue || (!is_dead_lettered && !facts.is_temporary_queue);
    return facts.is_stream || !has_failed_queue ? discarding_action(facts)
                                                : failure_action::move_to_failed_queue;
}

} // namespace

failure_action plan_failure(const run_options& options, const failure_facts& facts) {
    const auto attempts_max =
        options.attempts_max != 0 ? options.attempts_max : attempts_of_queue(options, facts);
    const bool is_last =
        facts.is_permanent || (attempts_max != 0 && facts.failure_count >= attempts_max);
    if (!is_last && options.attempts_max != 0)
        return failure_action::retry_in_place;
    if (options.on_throw == on_throw::reject)
        return discarding_action(facts);
    if (is_last)
        return last_action(facts);
    if (facts.is_no_ack)
        return failure_action::skip;
    return facts.is_stream || facts.needs_order || facts.cannot_requeue
               ? failure_action::retry_in_place
               : failure_action::requeue;
}

/// A batch of redeliveries is split at once. Its messages may have failed before, so one of them is
/// the likely cause.
bool splits_batch(std::uint64_t failure_count, bool is_permanent, bool is_redelivered) {
    return is_permanent || is_redelivered || failure_count >= batch_attempts_max;
}

duration grown_pause(const run_options& options, std::uint64_t earlier_count) {
    const auto index = std::min<std::uint64_t>(earlier_count, pause_factors.size() - 1);
    const auto grown = std::min(options.requeue_pause, pause_unit_max) *
                       pause_factors[static_cast<std::size_t>(index)];
    return proto::saturating_cast(std::max(options.requeue_pause, grown));
}

time_point latest_requeue(const delivery& message, const retry_limits& limits) {
    return proto::saturating_add(arrival_of(message), safe_holding_time(limits.consumer_timeout));
}

time_point latest_retry(const delivery& message, const failure_facts& facts) {
    return facts.is_no_ack || facts.is_stream ? never : latest_requeue(message, facts.limits);
}

time_point earliest_requeue(const run_options& options, const delivery& message,
                            const retry_limits& limits, time_point now) {
    const auto shortest = proto::saturating_add(now, options.requeue_pause);
    // On a first delivery, any counts were copied from another queue.
    if (!limits.may_be_quorum || !message.redelivered())
        return shortest;
    std::uint64_t earlier_count = message.delivery_count();
    if (options.on_throw == on_throw::requeue_uncounted)
        earlier_count = std::max(earlier_count, message.acquired_count());
    const auto grown = proto::saturating_add(now, grown_pause(options, earlier_count));
    const auto longest = pause_unit_max * pause_factors.back();
    return std::max(shortest, std::min({grown, arrival_of(message) + longest,
                                        latest_requeue(message, limits)}));
}

} // namespace taskwire::detail
