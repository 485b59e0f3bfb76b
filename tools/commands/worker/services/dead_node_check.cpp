#include <commands/worker/services/dead_node_check.hpp>

#include <common/io/host_name.hpp>
#include <queues/broker/broker_facts.hpp>
#include <queues/stats/status_text.hpp>

#include <unistd.h>

#include <algorithm>
#include <format>
#include <set>
#include <utility>
#include <vector>

namespace taskwire::tools::worker {

void dead_node_check::on_disconnected() {
    std::set<std::string> ids;
    for (const auto& [number, each] : context_.tasks.held_tasks())
        if (each.queue() == queue_.number)
            ids.insert(each.facts.id);
    deliveries_.on_disconnected(std::move(ids), std::chrono::steady_clock::now());
}

asio::awaitable<bool> dead_node_check::may_hold_tasks() {
    const auto now = std::chrono::steady_clock::now();
    if (!deliveries_.are_awaited(now)) {
        if (std::exchange(is_announced_, false) && !deliveries_.have_returned())
            context_.log.warning(
                std::format("stopped waiting for the tasks of the lost connection; "
                            "other workers may have taken them, or else they return to '{}' later",
                            queue_.name));
        co_return false;
    }
    const broker_facts facts = co_await context_.counter.facts();
    if (!facts.keeps_dead_node_deliveries || !queue_.traits.may_be_quorum())
        co_return false;
    const std::optional<std::uint64_t> unexplained = co_await count_unexplained_consumers();
    if (!unexplained || *unexplained == 0)
        co_return !unexplained;
    const bool is_quorum = co_await is_quorum_queue();
    if (is_quorum && !deliveries_.have_returned() && !std::exchange(is_announced_, true))
        context_.log.warning(std::format(
            "'{}' looks empty, but no worker accounts for {}; a dead node may still hold tasks of "
            "the lost connection, so this worker waits for them, up to {}s after its reconnect",
            queue_.name, stats::count_of(*unexplained, "consumer"),
            scheduling::lost_deliveries::wait_max.count()));
    co_return is_quorum;
}

asio::awaitable<std::optional<std::uint64_t>> dead_node_check::count_unexplained_consumers() {
    const std::uint64_t own_consumer_count = context_.intake.consumer_count(queue_.number);
    const queue_counts counts = co_await context_.counter.read(queue_.name);
    if (counts.consumers <= own_consumer_count) // a busy leader reports no consumers
        co_return counts.consumers == own_consumer_count ? stats::count(0) : std::nullopt;

    const stats::queue_status sample = co_await call_roll();
    if (sample.roll_call_refusal && is_channel_error(*sample.roll_call_refusal) &&
        !is_away(*sample.roll_call_refusal)) {
        give_up(advise(*sample.roll_call_refusal, queue_.context).problem);
        co_return 0;
    }
    if (sample.consumers.value_or(0) == 0)
        co_return std::nullopt;
    const bool has_answered = std::ranges::any_of(sample.workers, [](const worker_report& each) {
        return each.host == host_name() && std::cmp_equal(each.pid, ::getpid());
    });
    co_return scheduling::saturating_sub(sample.other_consumers().value_or(0),
                                         has_answered ? 0 : own_consumer_count);
}

asio::awaitable<stats::queue_status> dead_node_check::call_roll() {
    if (!reader_)
        reader_.emplace(
            context_.pool,
            stats::reader_options{.retries = {},
                                  .after_roll_call = [](stats::queue_status&) { return false; }});
    const std::vector<std::string> names{queue_.name};
    const std::vector<stats::queue_status> found =
        co_await reader_->read(names, stats::rigor::light);
    co_return found.front();
}

/// Asks the broker for the queue's type unless it is known. A worker without the configure
/// permission could not read the type at its start.
asio::awaitable<bool> dead_node_check::is_quorum_queue() {
    if (is_known_as_quorum_ ||
        (queue_.traits.is_quorum && !context_.options.assumes_ordinary_queues))
        co_return true;
    const queue_kind kind =
        co_await read_queue_kind(context_.pool.main(), queue_.name, context_.pool.broker());
    is_known_as_quorum_ = kind == queue_kind::other;
    if (kind == queue_kind::unknown)
        give_up("the type of the queue is unknown");
    else if (!is_known_as_quorum_)
        deliveries_.forget();
    co_return is_known_as_quorum_;
}

void dead_node_check::give_up(const std::string& obstacle) {
    deliveries_.forget();
    context_.log.warning(
        std::format("cannot know whether a dead node still holds tasks of '{}': {}; "
                    "if so, they return to the queue after this worker has exited",
                    queue_.name, obstacle));
}

} // namespace taskwire::tools::worker
