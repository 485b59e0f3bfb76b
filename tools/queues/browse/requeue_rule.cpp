#include <queues/browse/requeue_rule.hpp>

#include <common/task_format/task_parser.hpp>

#include <algorithm>

namespace taskwire::tools::browse {

requeue_risk requeue_rule::risk_of(const delivery& message) const {
    if (is_counted())
        return needs_copies() ? requeue_risk::high : requeue_risk::none;
    const std::uint64_t count = dead_letter_count_of(message);
    if (is_classic() || !facts_.dead_letters_keep_count || count == 0)
        return requeue_risk::none;
    return count > rejection_count ? requeue_risk::high : ordinary_risk_;
}

std::uint64_t requeue_rule::count_to_read_after(const delivery& message) const {
    // message.redelivered() is not used here, because it is also set for a dead letter that has
    // just arrived.
    if (is_classic() || !crash_marks_of(message).is_redelivered)
        return 0;
    return std::max<std::uint64_t>(message.acquired_count(), 1);
}

} // namespace taskwire::tools::browse
