#pragma once

#include <queues/admin/session.hpp>
#include <queues/browse/queue_pass.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace taskwire::tools::admin {

struct removal_plan {
    std::string queue;  // the work queue
    std::string source; // the queue that the pass reads
    std::string failed_queue;
    bool do_workers_reply = false;
};

/// Moves the cancelled tasks of one pass to the failed queue, and replies to their producers.
/// *Lifetimes*: the session and the pass are borrowed; it must outlive the run of the pass.
class task_remover {
  public:
    task_remover(session& session, browse::queue_pass& pass, removal_plan plan,
                 std::function<void(const delivery&)> on_removed)
        : session_(session),
          pass_(pass),
          plan_(std::move(plan)),
          on_removed_(std::move(on_removed)) {}

    /// The failed queue must exist. If it does not confirm the copy, the task is put back.
    asio::awaitable<void> copy_to_failed_queue(std::shared_ptr<browse::read_task> task);
    /// Finishes the cancelled tasks in the same order as a worker: waits until their copies in the
    /// failed queue are confirmed, sends the replies, and then acknowledges the originals.
    asio::awaitable<void> settle();
    /// Why no more tasks should be removed.
    const std::optional<advice>& problem() const { return problem_; }

  private:
    void on_copied(browse::read_task& task, const publish_outcome& outcome);
    asio::awaitable<void> send_reply(const delivery& task);

    session& session_;
    browse::queue_pass& pass_;
    removal_plan plan_;
    std::function<void(const delivery&)> on_removed_;
    /// Originals whose copy in the failed queue is confirmed, and that are not yet acknowledged.
    std::vector<browse::read_task> copied_;
    std::optional<advice> problem_;
};

} // namespace taskwire::tools::admin
