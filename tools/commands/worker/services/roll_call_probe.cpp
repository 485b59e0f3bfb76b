#include <commands/worker/services/roll_call_probe.hpp>

#include <queues/broker/queue_stats.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::worker {

namespace {

/// The usual time between probes. It is no shorter because the broker logs an error for each
/// request that it refuses.
constexpr std::chrono::seconds probe_interval{1};
/// The time between probes while only the roll call reveals this worker's tasks. Once the roll-call
/// queue is back, `taskwire wait` exits after half a second without a worker or a
/// consumer, so the worker must be listening again before then.
constexpr std::chrono::milliseconds urgent_probe_interval{200};

} // namespace

roll_call_probe::roll_call_probe(const service_context& context, const work_queue& queue,
                                 std::function<void()> on_back)
    : service(context.executor), context_(context), queue_(queue), on_back_(std::move(on_back)) {}

void roll_call_probe::start() {
    is_waiting_ = true;
    wake();
}

asio::awaitable<void> roll_call_probe::run() {
    while (!is_stopped()) {
        if (!is_waiting_) {
            co_await sleep();
            continue;
        }
        for (clock::time_point asked_at; is_waiting_ && !is_stopped();) {
            if (clock::now() >= asked_at + probe_interval || holds_hidden_tasks()) {
                asked_at = clock::now();
                const bool has_answered = co_await is_back();
                if (has_answered && std::exchange(is_waiting_, false))
                    on_back_();
            }
            if (is_waiting_)
                co_await sleep_for(urgent_probe_interval);
        }
        co_await context_.pool.disconnect(purpose::probe); // other probes connect again
    }
}

/// A queue that is gone counts as back, because the worker can declare it again.
asio::awaitable<bool> roll_call_probe::is_back() {
    try {
        const pooled_channel opened = co_await context_.pool.open_channel(purpose::probe);
        const side_channel channel(context_.pool.control(), opened);
        co_await read_queue_counts(channel, roll_call_queue_of(queue_.name));
    } catch (const error& fault) {
        context_.pool.make_room(fault);
        co_return is_channel_error(fault) && !is_away(fault);
    }
    co_return true;
}

/// True if the worker has tasks of the queue, but the broker counts no consumer of this worker.
bool roll_call_probe::holds_hidden_tasks() const {
    const std::size_t number = queue_.number;
    const auto is_of_queue = [number](const auto& each) { return each.second.queue() == number; };
    return context_.intake.consumer_count(number) == 0 &&
           (!queue_.traits.is_quorum || context_.intake.lingering_consumer_count(number) == 0) &&
           std::ranges::any_of(context_.tasks.held_tasks(), is_of_queue);
}

} // namespace taskwire::tools::worker
