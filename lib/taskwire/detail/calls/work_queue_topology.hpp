#pragma once

#include <map>
#include <optional>
#include <string>

#include <taskwire/detail/calls/task_request.hpp>
#include <taskwire/detail/task_format/queue_plan.hpp>

namespace taskwire::detail {

/// Decides which queues to check or declare before a task is published. It does no I/O.
///
/// A queue is declared when the first task needs it. A missing work queue is created only at its
/// first check on each connection: after a reconnect the broker may have lost its data, whereas a
/// later deletion was intended. A user who may not declare a queue may still be allowed to publish
/// to it, so the task is published anyway.
class work_queue_topology {
  public:
    enum class role { work, failed, delay, high_priority_delay };
    struct declaration {
        role queue_role;
        task_format::planned_queue queue;
        bool is_passive = false;
    };

    work_queue_topology(std::string queue, const work_queue_options& options);

    /// Fails if no worker would accept the name. Only a valid name may be used with `next`.
    failure check_name() const;
    const std::string& queue() const { return queue_; }

    /// The next declaration that the task needs; nullopt if the task can be published.
    std::optional<declaration> next(const task_request& task) const;
    /// Records the broker's answer, which must not be an outage (`is_outage`). Returns a failure if
    /// the task cannot be published.
    failure on_answer(const declaration& sent, const failure& answer);
    void set_facts(const broker_facts& facts) { facts_ = facts; }
    /// `number` changes when the connection is lost.
    void set_connection(std::uint64_t number);
    /// A queue may have been deleted: all are checked again.
    void forget() { states_.clear(); }
    void forget_work_queue() { states_.erase(queue_); }

    task_format::retry_priority choose_delay_queue(std::chrono::milliseconds time,
                                                   std::optional<std::uint8_t> priority) const;

  private:
    enum class state { unknown, missing, forbidden, unusable, usable };

    state state_of(const std::string& name) const;
    std::optional<declaration> next_for_delay(const task_request& task) const;

    std::string queue_;
    queue_type type_;
    bool may_create_;
    bool creates_;
    std::uint64_t connection_ = 0;
    broker_facts facts_;
    std::map<std::string, state> states_; ///< by name
};

} // namespace taskwire::detail
