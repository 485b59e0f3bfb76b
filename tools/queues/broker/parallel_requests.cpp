#include <queues/broker/parallel_requests.hpp>

#include <common/io/escalate.hpp>

#include <asio/co_spawn.hpp>

#include <algorithm>
#include <chrono>

namespace taskwire::tools {

asio::awaitable<bool> request_in_parallel(control_channel& control, std::vector<std::string> queues,
                                          queue_request request, std::size_t queues_per_channel) {
    constexpr std::size_t channel_count_max = 8; // workers share the user's channel limit
    connection_pool& pool = control.pool();
    const auto may_overflow = [&pool](const std::string& name) {
        constexpr std::size_t refusal_size_max = 160; // bytes besides the queue and vhost names
        return refusal_may_overflow(name, pool.broker(), refusal_size_max);
    };
    if (queues.size() < 3 || pool.is_short_of_channels() || pool.is_sharing(purpose::control) ||
        control.is_blocked() || std::ranges::any_of(queues, may_overflow))
        co_return false;

    std::size_t next = 0;
    bool has_failed = false;
    const auto use_one_channel = [&]() -> asio::awaitable<void> {
        try {
            for (pooled_channel own_channel; next < queues.size() && !has_failed;) {
                const std::string& name = queues[next++];
                if (!own_channel.handle || own_channel.handle.reason())
                    own_channel = co_await pool.open_channel(purpose::control, sharing::never);
                const side_channel channel(control, own_channel);
                const bool is_done = co_await request(channel, name);
                has_failed = has_failed || !is_done;
            }
        } catch (const error& fault) {
            has_failed = true;
            pool.make_room(fault);
        }
    };
    wake_up finished(pool.executor());
    const std::size_t channel_count =
        std::min((queues.size() + queues_per_channel - 1) / queues_per_channel, channel_count_max);
    std::size_t finished_count = 0;
    for (std::size_t each = 0; each < channel_count; ++each)
        asio::co_spawn(pool.executor(), use_one_channel(), [&](const std::exception_ptr& fault) {
            ++finished_count;
            finished.now();
            escalate(fault);
        });
    while (finished_count < channel_count)
        co_await finished.wait();
    if (pool.is_short_of_channels())
        co_await pool.await_closed_channels();
    co_return !has_failed;
}

asio::awaitable<queue_answers> survey_in_parallel(control_channel& control,
                                                  std::vector<std::string> queues, proof demand,
                                                  std::size_t queues_per_channel) {
    queue_answers answers;
    const queue_request ask = [&](side_channel channel, std::string name) -> asio::awaitable<bool> {
        const auto timeout_at = std::chrono::steady_clock::now() + connection_pool::answer_time_max;
        const queue_answer answer = co_await survey(channel, name, demand);
        const bool is_known = !std::holds_alternative<no_count>(answer);
        // A timeout is recorded, so that the caller does not wait for this queue again.
        if (is_known || std::chrono::steady_clock::now() >= timeout_at)
            answers.emplace(name, answer);
        co_return is_known;
    };
    co_await request_in_parallel(control, std::move(queues), ask, queues_per_channel);
    co_return answers;
}

} // namespace taskwire::tools
