#include <queues/browse/requeue_rule.hpp>

#include <common/task_format/task_parser.hpp>

namespace taskwire::tools::browse {

requeue_risk requeue_rule::risk_of(const delivery& message) const {
    if (is_counted())
        return needs_copies() ? requeue_risk::high : requeue_risk::none;
    const std::uint64_t count = dead_letter_count_of(message);
    if (is_classic() || !facts_.dead_letters_keep_count || count == 0)
        return requeue_risk::none;
    return count > rejection_count ? requeue_risk::high : ordinary_risk_;
}

} // namespace taskwire::tools::browse
