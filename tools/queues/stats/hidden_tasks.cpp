#include <queues/stats/hidden_tasks.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::stats {

namespace {

constexpr std::size_t equal_balance_count_min = 3;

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
    const count running = sample.total(&worker_report::running);
    if (sample.other_consumers() > 0U && sample.silent_workers == 0U)
        believed_.reset(); // other consumers finish tasks without reporting a count
    if (!sample.ready || !sample.waiting || !sample.failed || !running)
        return;
    std::set<std::string> workers;
    for (const worker_report& each : sample.workers)
        workers.insert(each.id);
    if (!std::ranges::includes(workers, workers_))
        believed_.reset(); // a worker has left, so its counters are missing from the total
    workers_ = std::move(workers);

    const balance next{.total = *sample.ready + *sample.waiting + *sample.failed + *running +
                                sample.sum(&worker_report::prefetched) +
                                sample.sum(&worker_report::done),
                       .waiting = *sample.waiting,
                       .retried = sample.sum(&worker_report::retried)};
    streak_ = std::exchange(last_, next) == next ? streak_ + 1 : 1;
    if (streak_ >= equal_balance_count_min)
        believe(next, now);
    had_backlog_ = had_backlog_ || (*sample.ready > 0 && streak_ == 1);
    add(is_overdue(now) ? 0 : count_, *sample.ready > 0, now);
}

void hidden_tasks::believe(const balance& next, time_point now) {
    const balance before = believed_.value_or(next);
    const std::uint64_t due =
        shortfall(before.waiting + next.retried, next.waiting + before.retried);
    const std::uint64_t returned = shortfall(next.total, before.total);
    const std::uint64_t vanished = std::min(due, shortfall(before.total, next.total));
    add(shortfall(count_, returned) + vanished, had_backlog_, now);
    believed_ = next;
    had_backlog_ = false;
}

} // namespace taskwire::tools::stats
