#include <commands/worker/report/statistics.hpp>

#include <algorithm>

namespace taskwire::tools::worker {

void statistics::add(const scheduling::task_end& end, clock::time_point now) {
    using scheduling::task_outcome;
    switch (end.outcome) {
    case task_outcome::done:
        ++counts_.ok;
        break;
    case task_outcome::retried:
        counts_.retried = counts_.retried.value_or(0) + 1;
        due_.insert(std::chrono::ceil<std::chrono::seconds>(now + end.retry_in));
        break;
    case task_outcome::failed:
        ++counts_.failed;
        break;
    case task_outcome::handed_back:
    case task_outcome::redelivered:
        counts_.returned = counts_.returned.value_or(0) + 1;
        return;
    case task_outcome::deleted:
        return;
    }
    busy_ += end.wall_time;
    durations_.add(end.wall_time);
    rate_.add(1, now);
}

std::optional<std::chrono::milliseconds> statistics::next_retry_in(clock::time_point now) {
    due_.erase(due_.begin(), due_.upper_bound(std::chrono::floor<std::chrono::seconds>(now)));
    if (due_.empty())
        return std::nullopt;
    return std::chrono::ceil<std::chrono::milliseconds>(*due_.begin() - now);
}

std::chrono::milliseconds statistics::elapsed(clock::time_point now) const {
    return std::chrono::duration_cast<std::chrono::milliseconds>(now - began_at_);
}

worker_summary statistics::summarize(clock::time_point now, std::size_t slots) {
    worker_summary summary = counts_;
    summary.next_retry_in = next_retry_in(now);
    summary.elapsed = elapsed(now);
    const double slots_ms =
        static_cast<double>(std::max<std::int64_t>(summary.elapsed.count(), 1)) *
        static_cast<double>(slots);
    summary.busy_share = static_cast<double>(busy_.count()) / slots_ms;
    summary.p50 = durations_.percentile(0.5);
    summary.p99 = durations_.percentile(0.99);
    return summary;
}

} // namespace taskwire::tools::worker
