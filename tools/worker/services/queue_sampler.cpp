#include <worker/services/queue_sampler.hpp>

#include <console/redrawn_line.hpp>

namespace taskwire::tools::worker {

queue_sampler::queue_sampler(const service_context& context)
    : service(context.executor),
      context_(context),
      queues_(context.queues.size(), health::queue_health(context.options.stall_time)) {}

asio::awaitable<void> queue_sampler::run() {
    co_await sleep_for(redrawn_line::interval); // a short run asks nothing
    while (!is_stopped()) {
        for (const work_queue& each : context_.queues)
            if (!is_stopped() && context_.outages.is_connected() && !each.loss)
                co_await sample(each);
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
        health.on_refused(is_unavailable && !context_.over.control().is_blocked());
    }
}

std::string queue_sampler::problem(std::size_t queue) const {
    const control_channel& control = context_.over.control();
    const bool is_held_up = // through no fault of the queue
        !context_.counter.has_own_channel() &&
        (control.is_blocked() ||
         (context_.over.is_short_of_channels() && control.awaits_confirm()));
    return is_held_up ? "" : queues_[queue].problem(clock::now());
}

} // namespace taskwire::tools::worker
