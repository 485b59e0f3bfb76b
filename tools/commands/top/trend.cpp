#include <commands/top/trend.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::stats {

void trend::add(const queue_status& status, time_point time) {
    sample next{time, status.ready, {}, {}};
    if (status.ready) {
        next.unfinished = *status.ready + status.waiting.value_or(0) +
                          status.sum(&worker_report::running) +
                          status.sum(&worker_report::prefetched);
    }
    std::map<std::string, std::uint64_t> totals;
    std::uint64_t finished = 0;
    for (const worker_report& each : status.workers) {
        const std::uint64_t total = totals[each.id] = each.done + each.failed;
        if (const auto before = finished_by_worker_.find(each.id);
            before != finished_by_worker_.end())
            finished += total - std::min(total, before->second);
    }
    finished_by_worker_ = std::move(totals);
    if (!samples_.empty() && status.total(&worker_report::done))
        next.finished = finished;
    next.is_mid_task = next.finished == 0U && status.sum(&worker_report::running) > 0;
    samples_.push_back(next);
    if (samples_.size() > sample_count_max)
        samples_.pop_front();
}

std::size_t trend::first_recent(std::size_t last) const {
    // The samples that end an interval which counts towards smoothing_count, newest first.
    std::vector<std::size_t> ends;
    for (std::size_t index = last; index > 0 && ends.size() <= smoothing_count; --index)
        if (!samples_[index].is_mid_task)
            ends.push_back(index);
    if (ends.size() <= smoothing_count)
        return 0;
    const std::size_t span = ends.front() - ends.back();
    if (last - ends.front() >= span) // the tasks have stalled, so the old rate no longer applies
        return ends.front();
    // Start `span` samples back: a window of constant length keeps the rate steady from one
    // finished task to the next.
    return std::min(last - span, ends[smoothing_count - 1] - 1);
}

double trend::seconds_since(std::size_t index) const {
    return std::chrono::duration<double>(samples_.back().time - samples_[index].time).count();
}

/// Averages the recent intervals in which all workers have answered the roll call.
std::optional<double> trend::rate_out_at(std::size_t last) const {
    if (!samples_[last].finished)
        return std::nullopt;
    double finished = 0;
    std::chrono::duration<double> time{0};
    for (std::size_t index = first_recent(last) + 1; index <= last; ++index) {
        if (const count each = samples_[index].finished) {
            finished += static_cast<double>(*each);
            time += samples_[index].time - samples_[index - 1].time;
        }
    }
    return time.count() > 0 ? std::optional(finished / time.count()) : std::nullopt;
}

std::optional<double> trend::rate_out() const {
    return samples_.empty() ? std::nullopt : rate_out_at(samples_.size() - 1);
}

std::optional<double> trend::growth() const {
    if (samples_.size() < 2)
        return std::nullopt;
    const std::size_t start = first_recent(samples_.size() - 1);
    const count first = samples_[start].unfinished;
    const count last = samples_.back().unfinished;
    if (!first || !last)
        return std::nullopt;
    return (static_cast<double>(*last) - static_cast<double>(*first)) / seconds_since(start);
}

std::optional<double> trend::rate_in() const {
    const auto out = rate_out();
    const auto net = growth();
    return out && net ? std::optional(std::max(*out + *net, 0.0)) : std::nullopt;
}

std::optional<std::chrono::seconds> trend::time_until_empty() const {
    const double net = growth().value_or(0);
    const std::uint64_t ready = net < 0 ? samples_.back().ready.value_or(0) : 0;
    if (ready == 0)
        return std::nullopt;
    return std::chrono::ceil<std::chrono::seconds>(
        std::chrono::duration<double>(static_cast<double>(ready) / -net));
}

std::vector<std::optional<double>> trend::depths() const {
    std::vector<std::optional<double>> result;
    result.reserve(samples_.size());
    for (const sample& each : samples_)
        result.push_back(each.ready ? std::optional(static_cast<double>(*each.ready))
                                    : std::nullopt);
    return result;
}

std::vector<std::optional<double>> trend::throughputs() const {
    std::vector<std::optional<double>> result(samples_.size());
    for (std::size_t index = 0; index < samples_.size(); ++index)
        result[index] = rate_out_at(index);
    return result;
}

} // namespace taskwire::tools::stats
