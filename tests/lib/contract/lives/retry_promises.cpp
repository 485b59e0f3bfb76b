#include "retry_promises.hpp"

#include <array>
#include <map>

#include "exemptions.hpp"
#include "rules.hpp"

namespace taskwire::test::lives {
namespace {

bool has_thrown(const history& past) {
    return std::ranges::count(past.events, event_kind::thrown, &event::kind) != 0;
}

bool is_arrival(const event& entry) {
    return entry.kind == event_kind::delivered || entry.kind == event_kind::retried ||
           entry.kind == event_kind::read;
}

bool splits_batch(const event& exception) {
    return exception.is_half || exception.is_permanent || exception.is_redelivered ||
           exception.attempt == 3;
}

/// The least multiple of `requeue_pause`. Only retries in place count, because the grown pause of a
/// requeue includes its time in the prefetch. A consumer timeout shortens any grown pause. The
/// halves of a batch are tried at once.
int pause_factor(const plan& life, const event& exception) {
    constexpr std::array factors{1, 1, 1, 8, 25, 50};
    if (exception.is_in_batch())
        return splits_batch(exception) ? 0 : 1;
    if (life.queue.timeout != timeout_source::none)
        return 1;
    return factors[std::min(static_cast<std::size_t>(exception.attempt), factors.size()) - 1];
}

} // namespace

/// The end of the consumer or of its connection cuts the pause short. So does the return of a
/// message whose retries in place have used up half of the consumer timeout.
std::optional<finding> retries_pause(const plan& life, const history& past) {
    if (!has_thrown(past))
        return {};
    const rules manual{life, past.broker_version};
    std::map<int, event> exceptions;
    std::vector<int> early;
    for (const auto& entry : past.events) {
        if (entry.kind == event_kind::stopping || entry.kind == event_kind::disconnected)
            break;
        if (entry.kind == event_kind::thrown) {
            exceptions[entry.message] = entry;
        } else if (!is_arrival(entry)) {
            continue; // the program may also hold an earlier delivery of a stream's message
        } else if (const auto last = exceptions.extract(entry.message)) {
            const event& exception = last.mapped();
            const auto outcome = manual.fate_after(exception);
            const bool has_timed_out = life.queue.timeout != timeout_source::none &&
                                       outcome == fate::retried &&
                                       entry.kind == event_kind::delivered;
            if (!is_final(outcome) && !has_timed_out &&
                entry.time <
                    exception.time + pause_factor(life, exception) * life.handler.requeue_pause)
                early.push_back(entry.message);
        }
    }
    return finding{"a retry waits for requeue_pause, and longer after three failures",
                   list_of("early", early)};
}

std::optional<finding> retries_follow_the_options(const plan& life, const history& past) {
    if (!has_thrown(past))
        return {};
    const rules manual{life, past.broker_version};
    // A queue takes a delivery back after a cut, a stop or half of its timeout. A stream's reader
    // can get it again after a pause.
    bool may_come_back = life.queue.timeout != timeout_source::none;
    std::map<int, fate> fates;
    std::vector<int> wrong;
    for (const auto& entry : past.events) {
        may_come_back =
            may_come_back || entry.kind == event_kind::disconnected ||
            entry.kind == event_kind::stopping ||
            (entry.kind == event_kind::resubscribing && life.queue.kind == queue_kind::stream);
        if (entry.kind == event_kind::thrown)
            fates[entry.message] = manual.fate_after(entry);
        if (!is_arrival(entry))
            continue;
        const auto last = fates.extract(entry.message);
        const bool is_retry_due = last && last.mapped() == fate::retried;
        if (entry.kind == event_kind::retried ? !is_retry_due : is_retry_due && !may_come_back)
            wrong.push_back(entry.message);
    }
    return finding{"a delivery is retried in place as its options say, and only then",
                   list_of("retried otherwise", wrong)};
}

std::optional<finding> batches_follow_the_options(const plan& life, const history& past) {
    if (!life.batching)
        return {};
    std::map<int, event> exceptions;
    std::vector<int> wrong;
    for (const auto& entry : past.events) {
        if (entry.kind == event_kind::thrown)
            exceptions[entry.message] = entry;
        if (entry.is_call() && entry.is_in_batch() && entry.is_redelivered &&
            entry.delivery_count >= 2 && !life.queue.source_limit)
            wrong.push_back(entry.message);
        if (entry.kind == event_kind::retried) {
            const event& exception = exceptions.at(entry.message);
            const auto size = exception.batch_size;
            if (exception.is_in_batch() && splits_batch(exception)
                    ? entry.batch_size != size / 2 && entry.batch_size != (size + 1) / 2
                    : entry.batch_size != size)
                wrong.push_back(entry.message);
        }
    }
    return finding{"a failed batch is retried twice, or halved at once if it must be",
                   list_of("retried otherwise", wrong)};
}

/// Concurrent handlers have no order. After a stop, only an order that matters holds the others up.
std::optional<finding> retries_keep_order(const plan& life, const history& past) {
    const bool is_concurrent = life.is_run() && life.handler.concurrency > 1;
    if (!has_thrown(past) || is_concurrent)
        return {};
    const rules manual{life, past.broker_version};
    const bool may_time_out = life.queue.timeout != timeout_source::none;
    if (may_time_out && (life.queue.source_limit || !manual.orders_retries()))
        return {};
    // A message keeps its place if it comes back after a timeout, under another tag.
    std::map<int, std::uint64_t> first_tags;
    std::map<std::uint64_t, int> failed; // by first delivery tag
    std::vector<int> overtaken;
    for (const auto& entry : past.events) {
        if (entry.kind == event_kind::disconnected ||
            (entry.kind == event_kind::stopping && !manual.orders_retries()))
            break;
        if (entry.kind == event_kind::thrown && manual.fate_after(entry) == fate::retried) {
            const auto first_tag = first_tags.try_emplace(entry.message, entry.id.delivery_tag);
            failed[first_tag.first->second] = entry.message;
        } else if (entry.is_call() && !failed.empty() &&
                   failed.extract(failed.begin()).mapped() != entry.message) {
            overtaken.push_back(entry.message);
        }
    }
    return finding{"no message overtakes one that is retried in place",
                   list_of("overtaking", overtaken),
                   may_time_out && life.queue.spent_attempts != 0 ? exempt::earlier_returns : ""};
}

} // namespace taskwire::test::lives
