#include <commands/worker/services/queue_sampler.hpp>

#include <common/console/redrawn_line.hpp>
#include <queues/broker/related_queues.hpp>

#include <algorithm>

namespace taskwire::tools::worker {

namespace {

constexpr std::chrono::seconds related_count_interval{10};

} // namespace

queue_sampler::queue_sampler(const service_context& context)
    : service(context.executor),
      context_(context),
      queues_(context.queues.size(), health::queue_health(context.options.stall_time)),
      related_(context.queues.size()),
      presumed_(context.queues.size()) {}

asio::awaitable<void> queue_sampler::run() {
    // Wait before the first sample, so that a short-lived worker sends no request at all.
    co_await sleep_for(redrawn_line::interval);
    while (!is_stopped()) {
        for (const work_queue& each : context_.queues)
            if (!is_stopped() && context_.outages.is_connected() && !each.loss)
                co_await sample(each);
        if (is_scraped_)
            co_await sample_related();
        co_await sleep_for(health::queue_health::count_interval);
    }
}

asio::awaitable<void> queue_sampler::sample(const work_queue& queue) {
    health::queue_health& health = queues_[queue.number];
    health.on_asked(clock::now());
    try {
        const queue_counts counts = co_await context_.counter.read(queue.name);
        health.on_counts(counts,
                         {context_.intake.consumer_count(queue.number) > 0,
                          context_.tasks.awaits_task(queue.number), queue.delivery_count},
                         clock::now());
    } catch (const error& refusal) {
        const bool is_unavailable = refusal.code() == reply_code::not_found || is_away(refusal);
        health.on_refused(is_unavailable && !context_.pool.control().is_blocked());
    }
}

/// Counts the retry queues and the failed queue of only one work queue per round, so that many
/// retry queues do not hold up the counts for /ready.
asio::awaitable<void> queue_sampler::sample_related() {
    const auto next = std::ranges::min_element(related_, {}, &related_counts::due_at);
    if (clock::now() < next->due_at)
        co_return;
    work_queue& queue = context_.queues[static_cast<std::size_t>(next - related_.begin())];
    related_counts found{.due_at = clock::now() + related_count_interval};
    if (ready(queue.number)) {
        found.waiting = co_await count_waiting(queue);
        found.failed = co_await count_failed(queue);
    }
    *next = found;
}

asio::awaitable<std::optional<std::uint64_t>> queue_sampler::count_waiting(work_queue& queue) {
    std::optional<std::set<std::string>>& presumed = presumed_[queue.number].retry_queues;
    try {
        if (!presumed) {
            const broker_facts facts = co_await context_.counter.facts();
            const auto usual =
                retry_queues_of(queue.name, context_.options.retries.delays.times, facts);
            presumed.emplace(usual.begin(), usual.end());
        }
    } catch (const error&) { // the connection is lost
        co_return std::nullopt;
    }
    const std::vector<std::string> known = queue.retries.known_queues();
    std::set<std::string> names = *presumed;
    names.insert(known.begin(), known.end());
    std::uint64_t sum = 0;
    for (const std::string& name : names) {
        const queue_answer answer = co_await count_related(name);
        if (const auto* found = std::get_if<queue_counts>(&answer)) {
            sum += found->ready;
        } else if (std::holds_alternative<no_such_queue>(answer)) {
            presumed->erase(name);
            if (std::ranges::count(known, name) > 0)
                queue.retries.forget(name);
        } else {
            co_return std::nullopt;
        }
    }
    co_return sum;
}

asio::awaitable<std::optional<std::uint64_t>> queue_sampler::count_failed(work_queue& queue) {
    bool& is_presumed = presumed_[queue.number].has_failed_queue;
    if (!queue.has_failed_queue && !is_presumed)
        co_return std::nullopt;
    const queue_answer answer = co_await count_related(queue.failed);
    if (const auto* found = std::get_if<queue_counts>(&answer))
        co_return found->ready;
    if (std::holds_alternative<no_such_queue>(answer))
        queue.has_failed_queue = is_presumed = false;
    co_return std::nullopt;
}

asio::awaitable<queue_answer> queue_sampler::count_related(std::string name) {
    if (is_stopped() || !context_.outages.is_connected() || forbidden_queues_.contains(name))
        co_return no_count{};
    try {
        co_return co_await context_.counter.read(name);
    } catch (const error& refusal) {
        if (is_missing(refusal))
            co_return no_such_queue{};
        if (refusal.code() == reply_code::access_refused)
            forbidden_queues_.insert(name);
    }
    co_return no_count{};
}

health::task_counts queue_sampler::counts(std::size_t queue) const {
    const auto ready_count = ready(queue);
    if (!ready_count || !context_.outages.is_connected())
        return {};
    return {ready_count, related_[queue].waiting, related_[queue].failed};
}

std::string queue_sampler::problem(std::size_t queue) const {
    const control_channel& control = context_.pool.control();
    const bool is_held_up = // the request is delayed by its connection, not by the queue
        !context_.counter.has_own_channel() &&
        (control.is_blocked() ||
         (context_.pool.is_short_of_channels() && control.awaits_confirm()));
    return is_held_up ? "" : queues_[queue].problem(clock::now());
}

} // namespace taskwire::tools::worker
