#include <commands/worker/publish/marker_publisher.hpp>

#include <common/task_format/lease_markers.hpp>
#include <queues/broker/queues.hpp>

#include <format>
#include <random>

namespace taskwire::tools::worker {

namespace {

/// While it has leases, a worker publishes at most this many markers per lease time, however many
/// tasks it runs. Each marker covers all copies that are confirmed until the next marker is due.
constexpr int markers_per_lease_time = 10;
/// The time that an expired copy may need to reach its work queue.
constexpr std::chrono::seconds return_time_max{1};
/// A withdrawal reads the whole marker queue. If the queue has more markers than this, the worker
/// leaves its markers to expire instead.
constexpr std::uint32_t read_count_max = 100;
/// Workers that withdraw at the same time hold each other's markers, so each tries again after a
/// random pause.
constexpr int withdrawal_count_max = 8;
constexpr std::chrono::milliseconds withdrawal_pause_max{400};

} // namespace

asio::awaitable<void> marker_publisher::extend() {
    const async_mutex::guard alone = co_await mutex_.lock();
    const auto now = clock::now();
    if (now < covers_until_)
        co_return;
    const std::chrono::milliseconds interval = lease_time_ / markers_per_lease_time;
    const std::chrono::milliseconds time_to_live = lease_time_ + interval + return_time_max;
    std::erase_if(expiries_, [now](clock::time_point each) { return each <= now; });
    std::string problem;
    try {
        const publish_outcome outcome = co_await publish(time_to_live);
        if (outcome.confirmed()) {
            expiries_.push_back(now + time_to_live);
            covers_until_ = now + interval;
            co_return;
        }
        problem = std::format("{} ({})", to_string(outcome.what()), outcome.text());
    } catch (const error& fault) {
        problem = fault.what();
    }
    log_.warning_once("lease marker",
                      std::format("cannot publish to '{}': {}; if this worker dies, taskwire wait "
                                  "and --exit-when-empty can miss its long tasks",
                                  marker_queue_of(queue_), problem));
}

asio::awaitable<publish_outcome> marker_publisher::publish(std::chrono::milliseconds time_to_live) {
    const broker_facts facts = co_await control_.facts();
    const planned_queue plan = plan_marker_queue(queue_, facts);
    co_await declare(control_, plan);
    const spec::basic::properties properties{.delivery_mode = delivery_mode::persistent,
                                             .expiration = std::to_string(time_to_live.count()),
                                             .message_id = id_};
    co_return co_await control_.publish(plan.name(), properties, "");
}

asio::awaitable<void> marker_publisher::withdraw(std::function<bool()> has_leases) {
    const async_mutex::guard alone = co_await mutex_.lock();
    if (expiries_.empty() || has_leases())
        co_return;
    covers_until_ = {};
    wake_up pause(control_.pool().executor());
    try {
        for (int count = 0; count < withdrawal_count_max && !has_leases(); ++count) {
            if (co_await try_withdrawal())
                break;
            co_await pause.wait_for(withdrawal_pause_max * (std::random_device{}() % 100) / 100);
        }
    } catch (const error& fault) {
        log_.detail(std::format("cannot remove markers from '{}': {}", marker_queue_of(queue_),
                                fault.what()));
    }
}

/// Returns false if some of this worker's markers were not in the queue.
asio::awaitable<bool> marker_publisher::try_withdrawal() {
    const std::string name = marker_queue_of(queue_);
    const auto counts = co_await read_counts(control_, name);
    if (!counts || counts->ready > read_count_max)
        co_return true;
    std::erase_if(expiries_, [now = clock::now()](clock::time_point each) { return each <= now; });
    const std::function<bool(const delivery&)> take_if_own = [this](const delivery& marker) {
        const bool is_own = message_id_of(marker.properties()) == id_;
        if (is_own && !expiries_.empty())
            expiries_.pop_back();
        return is_own;
    };
    co_await control_.get(name, take_if_own, read_count_max);
    co_return expiries_.empty();
}

} // namespace taskwire::tools::worker
