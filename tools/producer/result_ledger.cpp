#include <producer/result_ledger.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::producer {

void result_ledger::add(const tracked_task& task) {
    entries_.push_back(
        {spool_.append({std::to_string(task.line), task.id, task.file, task.rejected})});
    ++awaited_count_;
}

tracked_task result_ledger::task(std::uint64_t number) const {
    std::vector<std::string> parts = spool_.read(entries_.at(number - first_number_).task_at);
    return {.id = std::move(parts[1]),
            .rejected = std::move(parts[3]),
            .file = std::move(parts[2]),
            .number = number,
            .line = std::stoull(parts[0])};
}

result_ledger::entry* result_ledger::find(std::uint64_t number, stage state) {
    if (number < first_number_ || number - first_number_ >= entries_.size())
        return nullptr;
    entry& found = entries_[number - first_number_];
    return found.state == state ? &found : nullptr;
}

void result_ledger::on_unconfirmed(std::uint64_t number) {
    if (entry* const found = find(number, stage::awaited)) {
        found->state = stage::unconfirmed;
        --awaited_count_;
        settle();
    }
}

bool result_ledger::on_reply(std::uint64_t number, std::string_view headers,
                             std::string_view output) {
    constexpr spool::position position_mask = (spool::position{1} << 56U) - 1;
    entry* const found = find(number, stage::awaited);
    if (found == nullptr)
        return false;
    found->result_at = spool_.append({headers, output}) & position_mask;
    found->state = stage::arrived;
    --awaited_count_;
    if (!keeps_order_)
        arrivals_.push_back(number);
    return true;
}

std::optional<result_ledger::result> result_ledger::next_result() {
    std::uint64_t number = 0;
    if (keeps_order_) {
        next_in_order_ = std::max(next_in_order_, first_number_);
        while (find(next_in_order_, stage::unconfirmed) != nullptr ||
               find(next_in_order_, stage::missing) != nullptr)
            ++next_in_order_;
        number = next_in_order_;
    } else if (!arrivals_.empty()) {
        number = arrivals_.front();
        arrivals_.pop_front();
    }
    const entry* const found = find(number, stage::arrived);
    if (found == nullptr)
        return std::nullopt;
    ++next_in_order_;
    std::vector<std::string> parts = spool_.read(found->result_at);
    return result{task(number), std::move(parts[0]), std::move(parts[1])};
}

bool result_ledger::on_printed(std::uint64_t number) {
    entry* const found = find(number, stage::arrived);
    if (found == nullptr)
        return false;
    found->state = stage::printed;
    settle();
    return true;
}

void result_ledger::stop_waiting() {
    awaited_count_ = 0;
    mark_missing(stage::awaited);
}

void result_ledger::abandon() {
    stop_waiting();
    arrivals_.clear();
    mark_missing(stage::arrived);
}

void result_ledger::mark_missing(stage state) {
    for (entry& each : entries_)
        if (each.state == state)
            each.state = stage::missing;
    settle();
}

/// A result is stored after its task, so all before the first unsettled task can go.
void result_ledger::settle() {
    while (!entries_.empty() && entries_.front().state != stage::awaited &&
           entries_.front().state != stage::arrived) {
        const tracked_task settled = task(first_number_);
        const stage state = entries_.front().state;
        entries_.pop_front();
        ++first_number_;
        if (state == stage::missing && missing_count_++ == 0)
            first_missing_ = settled;
        on_settled_(settled, state == stage::printed);
    }
    spool_.release(entries_.empty() ? spool_.end() : entries_.front().task_at);
}

} // namespace taskwire::tools::producer
