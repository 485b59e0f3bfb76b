#pragma once

#include <commands/topology/options.hpp>
#include <common/console/reporter.hpp>
#include <common/task_format/format.hpp>
#include <queues/broker/advice.hpp>
#include <queues/broker/queues.hpp>
#include <queues/management/api.hpp>

#include <taskwire/client.hpp>

#include <asio/io_context.hpp>

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::topology {

/// One run of `taskwire-worker topology`. A lost connection ends it.
/// *Lifetimes*: options and reporter are borrowed.
class audit {
  public:
    audit(asio::io_context& io, const topology_options& options, const connect_options& to,
          reporter& say);

    /// Returns the exit status.
    int run();
    /// What belongs on stdout.
    const std::string& text() const { return text_; }

  private:
    struct rung {
        std::string name;
        std::string tasks; // how many, in words
    };

    asio::awaitable<void> work();
    asio::awaitable<void> inspect();
    asio::awaitable<std::vector<planned_queue>> plan();
    asio::awaitable<bool> includes_schedule(std::string queue, broker_version version);
    asio::awaitable<void> compare(std::vector<planned_queue> planned);
    asio::awaitable<std::string> state_of(planned_queue queue);
    asio::awaitable<void> check_policies(std::vector<planned_queue> planned);
    asio::awaitable<void> show_bindings(std::size_t width);
    asio::awaitable<bool> is_as_before(planned_queue which);
    asio::awaitable<void> prune(std::string queue);
    asio::awaitable<std::vector<rung>> find_unused(std::string queue);
    asio::awaitable<std::string> find_obstacle(std::string queue, std::vector<rung> unused);
    asio::awaitable<std::string> find_tasks(std::string name);
    void fail(const advice& what);

    asio::io_context& io_;
    const topology_options& options_;
    reporter& say_;
    advice_context context_;
    strand strand_;
    connection_pool pool_;
    client client_;
    control_channel control_{pool_};
    std::optional<management::api> api_;
    std::string text_;
    int status_ = 0;
    bool has_first_queue_ = false; // according to AMQP, so the API must list it
};

} // namespace taskwire::tools::topology
