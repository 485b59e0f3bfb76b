#pragma once

#include <commands/producer/options.hpp>
#include <commands/producer/run_report.hpp>
#include <common/console/reporter.hpp>
#include <queues/broker/advice.hpp>
#include <queues/broker/high_priority_retries.hpp>

#include <taskwire/client.hpp>
#include <taskwire/publisher.hpp>

#include <chrono>
#include <cstdint>
#include <optional>

namespace taskwire::tools::producer {

/// The queue or exchange that gets the tasks, and the delay queues that lead to it.
/// *Errors*: a target that is missing or unusable fails the report. Other errors of the broker are
/// thrown, and the call can then be repeated. *Lifetimes*: references are borrowed.
class publish_target {
  public:
    publish_target(const producer_options& options, const advice_context& context, reporter& log,
                   run_report& report)
        : options_(options), context_(context), log_(log), report_(report) {}

    /// True if set_up() is needed even for a target that exists.
    bool needs_set_up() const;
    /// Asks on the publisher's channel, which saves opening another. If the result is false, the
    /// broker has closed that channel.
    asio::awaitable<bool> is_found_by(publisher opened) const;
    /// Checks or creates all that the options name.
    asio::awaitable<void> set_up(client on);

    bool lacks_delay_queue(task_start start, std::optional<std::uint8_t> priority) const;
    asio::awaitable<void> prepare_delay_queues(client on, task_start start,
                                               std::optional<std::uint8_t> priority);
    const high_priority_retries& high_priority() const { return high_priority_; }

    /// Warns if the queue has not kept the `confirmed` tasks. It throws nothing.
    asio::awaitable<void> check_for_moved_tasks(client on, std::uint64_t confirmed);

  private:
    asio::awaitable<void> find_queue(client on);
    asio::awaitable<void> find_copied_queues(client on);

    const producer_options& options_;
    const advice_context& context_;
    reporter& log_;
    run_report& report_;
    std::optional<std::chrono::milliseconds>
        longest_delay_; // its queue and all shorter ones are prepared
    high_priority_retries high_priority_{options_.queue, true, log_};
};

} // namespace taskwire::tools::producer
