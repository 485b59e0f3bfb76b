#pragma once

#include <queues/admin/move_target.hpp>
#include <queues/browse/queue_pass.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace taskwire::tools::admin {

using outcome_handler = std::function<void(const publish_outcome&)>;

/// What differs between the commands that move tasks. Only `publish` is required.
struct transfer_plan {
    /// Called once, before the first task is published, if the target is not open yet.
    std::function<asio::awaitable<void>()> open_target = {};
    /// Publishes the task's copy through queue_pass::outlet(). Unless it throws, it calls the
    /// handler by the end of that channel's next drain(). The task lives as long as the handler.
    std::function<asio::awaitable<void>(const delivery&, outcome_handler)> publish = {};
    /// Called for the tasks that the target has, before their originals are acknowledged.
    std::function<asio::awaitable<void>(const std::vector<browse::read_task>&)> on_moved = {};
    /// Called when no further task can be moved.
    std::function<void()> on_stop = {};
};

/// Moves tasks that a pass has read into another queue, for `move`, `failed retry` and `cancel`.
/// Tasks go in groups, whose size the move_target sets. The originals are acknowledged only if the
/// target has confirmed their copies and has dropped no task. Otherwise they stay in their queue.
/// *Lifetimes*: the pass and the target are borrowed; it must outlive the run of the pass.
/// *Errors*: see problem().
class transfer {
  public:
    transfer(browse::queue_pass& pass, move_target& target, transfer_plan plan)
        : pass_(pass), target_(target), plan_(std::move(plan)) {}

    asio::awaitable<void> add(browse::read_task task);
    /// Call it from pass_plan::make_room and pass_plan::conclude.
    asio::awaitable<void> end_group();

    /// Why a task has not been moved. The transfer goes on if the reason concerns only that task.
    const std::optional<advice>& problem() const { return problem_; }
    bool has_stopped() const { return has_stopped_; }
    std::uint64_t moved_count() const { return moved_count_; }
    /// The tasks that were added, and have been put back.
    std::uint64_t kept_count() const { return kept_count_; }
    /// True if the broker may not have the acknowledgements of some originals.
    bool has_lost_acks() const { return has_lost_acks_; }

  private:
    asio::awaitable<std::optional<advice>> publish(std::shared_ptr<browse::read_task> task);
    void on_outcome(browse::read_task& task, const publish_outcome& outcome);
    void keep(browse::read_task& task);
    void stop(const advice& reason);

    browse::queue_pass& pass_;
    move_target& target_;
    transfer_plan plan_;
    std::uint32_t room_ = 0;                   // how many more tasks the current group may have
    std::vector<browse::read_task> confirmed_; // the confirmed tasks of the current group
    std::optional<advice> problem_;
    std::uint64_t moved_count_ = 0;
    std::uint64_t kept_count_ = 0;
    bool has_stopped_ = false;
    bool has_lost_acks_ = false;
};

} // namespace taskwire::tools::admin
