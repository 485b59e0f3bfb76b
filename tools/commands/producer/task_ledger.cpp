#include <commands/producer/task_ledger.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::producer {

void task_ledger::add(tracked_task&& task) {
    entry& added = entries_.emplace_back();
    if (order_ != result_order::none)
        added.task_at = spool_.append({std::to_string(task.line), task.id, task.file, task.rejected,
                                       std::to_string(task.held_begin),
                                       std::to_string(task.held_end), std::to_string(task.size)});
    ++awaited_count_;
    ++outstanding_;
    outstanding_bytes_ += task.size;
    window_.emplace_back(std::move(task));
}

const tracked_task* task_ledger::find_outstanding(std::uint64_t number) const {
    if (window_.empty() || number < window_.front().task.number ||
        number > window_.back().task.number)
        return nullptr;
    const sent_task& found = window_[number - window_.front().task.number];
    return found.has_outcome ? nullptr : &found.task;
}

tracked_task task_ledger::task(std::uint64_t number) const {
    std::vector<std::string> parts = spool_.read(entries_.at(number - first_number_).task_at);
    return {.id = std::move(parts[1]),
            .rejected = std::move(parts[3]),
            .file = std::move(parts[2]),
            .number = number,
            .line = std::stoull(parts[0]),
            .size = std::stoull(parts[6]),
            .held_begin = std::stoull(parts[4]),
            .held_end = std::stoull(parts[5])};
}

bool task_ledger::any_awaited(const std::function<bool(const tracked_task&)>& matches) const {
    for (std::size_t index = 0; index < entries_.size(); ++index)
        if (entries_[index].state == stage::awaited && matches(task(first_number_ + index)))
            return true;
    return false;
}

bool task_ledger::is_awaited_up_to(std::uint64_t number) const {
    for (std::size_t index = 0; index < entries_.size() && first_number_ + index <= number; ++index)
        if (entries_[index].state == stage::awaited)
            return true;
    return false;
}

task_ledger::entry* task_ledger::find(std::uint64_t number, stage state) {
    if (number < first_number_ || number - first_number_ >= entries_.size())
        return nullptr;
    entry& found = entries_[number - first_number_];
    return found.state == state ? &found : nullptr;
}

void task_ledger::on_outcome(std::uint64_t number, task_outcome outcome) {
    if (find_outstanding(number) == nullptr)
        return;
    sent_task& sent = window_[number - window_.front().task.number];
    sent.has_outcome = true;
    if (outcome == task_outcome::unknown && sent.has_reply) {
        outcome = task_outcome::confirmed;
        ++confirmed_by_reply_count_;
    }
    count(sent.task, outcome);
    const bool is_confirmed = outcome == task_outcome::confirmed;
    if (is_confirmed)
        sent.task.rejected = {}; // frees memory while earlier tasks are outstanding
    // `found` is null if, for example, the task's reply has arrived before the confirm.
    entry* const found = find(number, stage::awaited);
    if (found != nullptr && (!is_confirmed || order_ == result_order::none)) {
        found->state = is_confirmed ? stage::done : stage::unconfirmed;
        if (outcome == task_outcome::unknown && order_ != result_order::none)
            found->state = stage::overdue;
        --awaited_count_;
        settle();
    }
    while (!window_.empty() && window_.front().has_outcome)
        window_.pop_front();
}

void task_ledger::abandon_outcomes() {
    while (!window_.empty())
        on_outcome(window_.front().task.number, task_outcome::unknown);
}

void task_ledger::count(const tracked_task& task, task_outcome outcome) {
    --outstanding_;
    outstanding_bytes_ -= task.size;
    switch (outcome) {
    case task_outcome::confirmed:
        ++counts_.confirmed;
        counts_.confirmed_bytes += task.size;
        break;
    case task_outcome::returned:
        ++counts_.returned;
        break;
    case task_outcome::nacked:
        ++counts_.nacked;
        break;
    case task_outcome::unknown:
        ++counts_.unknown;
        break;
    case task_outcome::refused:
        ++counts_.refused;
        break;
    case task_outcome::unsent:
        ++counts_.unsent;
        break;
    }
}

/// Makes an overdue task confirmed and awaited, unless its result would be out of order.
void task_ledger::revive(std::uint64_t number) {
    entry* const found = find(number, stage::overdue);
    if (found == nullptr || number < last_in_order_)
        return;
    found->state = stage::awaited;
    ++awaited_count_;
    --counts_.unknown;
    ++counts_.confirmed;
    counts_.confirmed_bytes += task(number).size;
    ++confirmed_by_reply_count_;
    next_in_order_ = std::min(next_in_order_, number);
    held_from_.reset();
}

bool task_ledger::on_reply(std::uint64_t number, std::string_view headers,
                           std::string_view output) {
    constexpr spool::position position_mask = (spool::position{1} << 56U) - 1;
    revive(number);
    entry* const found = find(number, stage::awaited);
    if (found == nullptr)
        return false;
    if (find_outstanding(number) != nullptr)
        window_[number - window_.front().task.number].has_reply = true;
    found->result_at = spool_.append({headers, output}) & position_mask;
    found->state = stage::arrived;
    --awaited_count_;
    ++arrived_count_;
    if (order_ == result_order::arrival)
        arrivals_.push_back(number);
    return true;
}

std::optional<task_ledger::result> task_ledger::next_result() {
    std::uint64_t number = 0;
    if (order_ == result_order::input) {
        next_in_order_ = std::max(next_in_order_, first_number_);
        while (find(next_in_order_, stage::unconfirmed) != nullptr ||
               find(next_in_order_, stage::overdue) != nullptr ||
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
    if (order_ == result_order::input)
        last_in_order_ = next_in_order_++;
    std::vector<std::string> parts = spool_.read(found->result_at);
    return result{task(number), std::move(parts[0]), std::move(parts[1])};
}

bool task_ledger::on_printed(std::uint64_t number) {
    entry* const found = find(number, stage::arrived);
    if (found == nullptr)
        return false;
    found->state = stage::done;
    --arrived_count_;
    settle();
    return true;
}

void task_ledger::stop_waiting() {
    awaited_count_ = 0;
    change_all(stage::overdue, stage::unconfirmed);
    change_all(stage::awaited, stage::missing);
}

void task_ledger::abandon_results() {
    stop_waiting();
    arrivals_.clear();
    arrived_count_ = 0;
    change_all(stage::arrived, stage::missing);
}

void task_ledger::change_all(stage from, stage to) {
    for (entry& each : entries_)
        if (each.state == from)
            each.state = to;
    settle();
}

/// An overdue task may never get a reply, so it is kept only while the spool grows by a bounded
/// size.
bool task_ledger::must_keep_first() {
    constexpr spool::position held_size_max = spool::position{64} << 20U;
    const stage state = entries_.front().state;
    if (state != stage::overdue)
        return state == stage::awaited || state == stage::arrived;
    if (!held_from_)
        held_from_ = spool_.end();
    return first_number_ > last_in_order_ && spool_.end() - *held_from_ < held_size_max;
}

/// Passes the settled tasks at the front of the ledger to the sink. The spool can then release
/// everything before the first unsettled task, because a result is always stored after its task.
void task_ledger::settle() {
    while (!entries_.empty() && !must_keep_first())
        if (order_ == result_order::none)
            pass_on(window_[first_number_ - window_.front().task.number].task);
        else
            pass_on(task(first_number_));
    if (find(first_number_, stage::overdue) == nullptr)
        held_from_.reset();
    spool_.release(entries_.empty() ? spool_.end() : entries_.front().task_at);
}

void task_ledger::pass_on(const tracked_task& first) {
    const stage state = entries_.front().state;
    entries_.pop_front();
    ++first_number_;
    if (state == stage::missing && missing_count_++ == 0)
        first_missing_ = first;
    on_settled_(first, state == stage::done);
}

} // namespace taskwire::tools::producer
