#pragma once

#include <queues/admin/transfer.hpp>

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::admin {

struct removal_plan {
    std::string queue;  // the work queue
    std::string source; // the queue that the pass reads
    std::string failed_queue;
    management::api* api = nullptr;
    bool do_workers_reply = false;
    bool is_unchecked = false;
};

/// Moves the cancelled tasks of one pass to the failed queue, and replies to their producers.
/// *Lifetimes*: the session and the pass are borrowed; it must outlive the run of the pass.
class task_remover {
  public:
    task_remover(session& session, browse::queue_pass& pass, removal_plan plan,
                 std::function<void(const delivery&)> on_removed);

    /// Creates the failed queue if it is missing. If that queue does not take the task, the task is
    /// put back.
    asio::awaitable<void> add(browse::read_task task) { return transfer_.add(std::move(task)); }
    /// Finishes the cancelled tasks in the same order as a worker: waits until their copies in the
    /// failed queue are confirmed, sends the replies, and then acknowledges the originals.
    asio::awaitable<void> settle() { return transfer_.end_group(); }
    /// Why no more tasks should be removed.
    std::optional<advice> problem() const;

  private:
    asio::awaitable<void> open_failed_queue();
    asio::awaitable<void> publish(const delivery& task, outcome_handler on_outcome);
    asio::awaitable<void> on_moved(const std::vector<browse::read_task>& tasks);
    bool wants_reply(const delivery& task) const;
    asio::awaitable<void> send_reply(const delivery& task);

    session& session_;
    browse::queue_pass& pass_;
    removal_plan plan_;
    std::function<void(const delivery&)> on_removed_;
    move_target target_;
    transfer transfer_;
};

} // namespace taskwire::tools::admin
