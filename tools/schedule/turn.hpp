#pragma once

#include <broker/advice.hpp>
#include <cli/shared_options.hpp>
#include <console/reporter.hpp>
#include <schedule/planner.hpp>

#include <taskwire/client.hpp>

#include <stdexcept>

namespace taskwire::tools::schedule {

struct turn_error : std::runtime_error {
    explicit turn_error(advice cause) : std::runtime_error(cause.problem), why(std::move(cause)) {}

    advice why;
};

/// One scheduler's exclusive use of a queue's history. The history is a message in a queue with a
/// single active consumer, so the broker gives the turn to one subscriber at a time, and passes it
/// on when that one's channel or connection ends.
/// *Lifetimes*: it must outlive its coroutines; destroying it ends the turn.
/// *Errors*: throws turn_error or taskwire::error.
class turn {
  public:
    turn(client broker, std::string queue);

    /// Checks the work queue, or creates it with --create, and declares the state queue. Returns
    /// true if the state queue is new.
    asio::awaitable<bool> prepare_queues(const shared_options& options, reporter& log);
    /// Waits for the turn, and returns the history.
    asio::awaitable<history> acquire();
    /// What the broker's clock showed during acquire().
    instant broker_time() const { return broker_time_; }
    /// Publishes the runs, and sets their `confirmed`. Returns the first failure, if any.
    asio::awaitable<std::optional<advice>> publish(turn_plan& plan);
    /// Stores the new history, and only then removes the old one.
    asio::awaitable<void> release(const history& updated);

    /// The connection is lost. The client would resume on the next one, but by then the turn may
    /// be another scheduler's, so nothing more is published.
    void revoke();
    bool is_revoked() const { return is_revoked_; }
    /// True from the first task until the history is stored: ending the turn now repeats runs.
    bool has_unrecorded_runs() const { return has_unrecorded_runs_; }

  private:
    void require_connection() const;
    asio::awaitable<void> append(std::string_view type, std::string body);
    asio::awaitable<delivery> receive();
    asio::awaitable<delivery> read_up_to(std::string nonce, delivery message, history& latest);

    client broker_;
    std::string queue_;
    std::string state_queue_;
    publisher publisher_;
    consumer consumer_;
    delivery_id last_read_;
    instant broker_time_;
    bool is_ours_ = false;
    bool is_revoked_ = false;
    bool has_unrecorded_runs_ = false;
};

} // namespace taskwire::tools::schedule
