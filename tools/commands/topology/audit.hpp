#pragma once

#include <commands/topology/options.hpp>
#include <common/console/reporter.hpp>
#include <common/task_format/format.hpp>
#include <queues/admin/session.hpp>
#include <queues/broker/queues.hpp>
#include <queues/management/api.hpp>

#include <taskwire/client.hpp>

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::topology {

/// One run of `taskwire topology`. A lost connection ends it.
/// *Lifetimes*: the session and the options are borrowed.
class audit {
  public:
    audit(admin::session& session, const topology_options& options);

    /// Returns the exit status.
    asio::awaitable<int> work();
    /// What belongs on stdout.
    const std::string& text() const { return text_; }

  private:
    struct rung {
        std::string name;
        std::string tasks; // how many, in words
    };

    asio::awaitable<void> inspect();
    asio::awaitable<std::vector<planned_queue>> plan();
    asio::awaitable<bool> includes_schedule(std::string queue, broker_facts facts);
    asio::awaitable<void> compare(std::vector<planned_queue> planned);
    asio::awaitable<std::string> state_of(planned_queue queue);
    asio::awaitable<void> check_policies(std::vector<planned_queue> planned);
    asio::awaitable<void> show_bindings(std::size_t width);
    asio::awaitable<bool> is_as_before(planned_queue which);
    asio::awaitable<void> prune(std::string queue);
    asio::awaitable<std::vector<rung>> find_unused(std::string queue);
    asio::awaitable<std::string> find_obstacle(std::string queue, std::vector<rung> unused);
    asio::awaitable<std::string> find_tasks(std::string name);

    admin::session& session_;
    const topology_options& options_;
    reporter& say_;
    advice_context context_;
    client client_;
    control_channel control_{session_.pool()};
    std::optional<management::api> api_;
    std::string text_;
    int status_ = 0;
    bool has_first_queue_ = false; // according to AMQP, so the API must list it
};

} // namespace taskwire::tools::topology
