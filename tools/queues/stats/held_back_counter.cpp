#include <queues/stats/held_back_counter.hpp>

#include <algorithm>

namespace taskwire::tools::stats {

namespace {

/// A quorum queue updates its statistics every 5 s.
/// Source: RabbitMQ 4.4.2, rabbit_quorum_queue.erl, TICK_INTERVAL and handle_tick/3.
constexpr std::chrono::milliseconds statistics_age_max{5'500};

bool delays_requeues(const management::queue_settings& settings) {
    return settings.values.contains("delayed-retry-type") &&
           !settings.has("delayed-retry-type", "disabled");
}

} // namespace

asio::awaitable<std::vector<std::string>>
held_back_counter::select(management::api& api, broker_facts facts,
                          std::vector<management::queue_info> queues) {
    std::vector<std::string> result;
    for (const management::queue_info& each : queues) {
        if (each.type != "quorum" || !facts.has_free_requeue) // that is, before 4.3
            continue;
        if (!facts.honours_delivery_time && !policies_)
            policies_ = co_await api.policies();
        if (facts.honours_delivery_time ||
            std::ranges::any_of(possible_settings(each, *policies_), delays_requeues))
            result.push_back(each.name);
    }
    co_return result;
}

asio::awaitable<void> held_back_counter::await_statistics() {
    if (!is_cancelled_)
        co_await pause_.wait_for(statistics_age_max);
    if (is_cancelled_)
        throw error(failure{make_error_code(errc::cancelled)});
}

void held_back_counter::cancel() {
    is_cancelled_ = true;
    pause_.now();
}

} // namespace taskwire::tools::stats
