#include <queues/stats/hidden_tasks.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::stats {

namespace {

constexpr std::size_t equal_balance_count_min = 3;
/// The queues of a restarted broker return one by one, so tasks can still go missing for this long.
constexpr std::chrono::seconds recovery_time{10};

std::uint64_t shortfall(std::uint64_t expected, std::uint64_t found) {
    return expected - std::min(expected, found);
}

} // namespace

void hidden_tasks::add(std::uint64_t missing, bool may_have_been_rejected, time_point now) {
    count_ = may_have_been_rejected ? missing : std::min(count_, missing);
    if (may_have_been_rejected)
        hidden_until_ = now + time_max;
}

void hidden_tasks::add(const queue_status& sample, time_point now) {
    if (!sample.ready || !sample.waiting || !sample.failed)
        return on_outage(now);
    // After an outage the workers return one by one, and the earlier balance is still needed.
    if (sample.other_consumers() > 0U && sample.silent_workers == 0U && !recovered_at_)
        believed_.reset(); // other consumers finish tasks without reporting a count
    const count running = sample.total(&worker_report::running);
    if (!running)
        return;
    std::set<std::string> workers;
    for (const worker_report& each : sample.workers) {
        workers.insert(each.id);
        reports_[each.id] = {each.done, each.retried};
    }
    if (!std::ranges::includes(workers, workers_) && !recovered_at_)
        believed_.reset(); // a worker has left, and may have finished tasks since its last report
    workers_ = std::move(workers);

    balance next{.total = *sample.ready + *sample.waiting + *sample.failed + *running +
                          sample.sum(&worker_report::prefetched),
                 .waiting = *sample.waiting};
    for (const auto& each : reports_) {
        next.total += each.second.done;
        next.retried += each.second.retried;
    }
    streak_ = std::exchange(last_, next) == next ? streak_ + 1 : 1;
    if (streak_ >= equal_balance_count_min)
        believe(next, now);
    had_backlog_ = had_backlog_ || (*sample.ready > 0 && streak_ == 1);
    add(is_overdue(now) ? 0 : count_, *sample.ready > 0, now);
}

void hidden_tasks::on_outage(time_point now) {
    if (std::exchange(streak_, 0) > 0 && !believed_)
        believed_ = last_;
    recovered_at_ = now + recovery_time;
    hidden_until_ = now + time_max;
}

void hidden_tasks::believe(const balance& next, time_point now) {
    const balance before = believed_.value_or(next);
    const std::uint64_t due =
        shortfall(before.waiting + next.retried, next.waiting + before.retried);
    const std::uint64_t returned = shortfall(next.total, before.total);
    const std::uint64_t vanished = std::min(due, shortfall(before.total, next.total));
    add(shortfall(count_, returned) + vanished, had_backlog_ || recovered_at_, now);
    believed_ = next;
    had_backlog_ = false;
    if (recovered_at_ && now >= *recovered_at_)
        recovered_at_.reset();
}

void awaited_tasks::on_waiting(std::uint64_t waiting) {
    if (waiting < count_)
        return;
    count_ = waiting;
    hidden_until_ = {};
}

void awaited_tasks::on_returned() {
    count_ = shortfall(count_, 1);
    if (count_ == 0)
        hidden_until_ = {};
}

void awaited_tasks::on_outage(time_point now) {
    if (count_ > 0)
        hidden_until_ = now + hidden_tasks::time_max;
}

bool awaited_tasks::conclude(time_point now) {
    if (!may_be_hidden(now))
        count_ = 0;
    return count_ == 0;
}

} // namespace taskwire::tools::stats
