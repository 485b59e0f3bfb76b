#pragma once

#include <common/console/reporter.hpp>
#include <queues/browse/copies.hpp>
#include <queues/browse/queue_reader.hpp>
#include <queues/browse/run_marks.hpp>

#include <taskwire/client.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::browse {

/// The part that gives tasks back to their queue. Reading loses no task, whatever the queue's
/// policies say. Up to RabbitMQ 4.2 a requeue is a failed delivery, and the queue drops the task at
/// a limit that no client can query; from 4.3 on a policy can hide a requeued task for a while. So
/// a copy takes the task's place, at the end of the queue, and the original goes once the copy is
/// confirmed. The order stays if every task goes that way. Tasks are requeued if the queue takes no
/// copies, and where that is free and a copy would alter them.
/// *Lifetimes*: the reader, the copies, the marks and the reporter are borrowed.
/// *Thread safety*: none; everything on the strand.
class returner {
  public:
    returner(client on, queue_reader& from, control_channel& copies, const run_marks& marks,
             reporter& say, std::string queue, keeping_rules rules);

    /// Call it when the reader is open.
    asio::awaitable<void> prepare();
    /// True if the broker counts a requeue as a failed delivery.
    bool is_requeue_counted() const { return is_counted_; }
    /// From now on it publishes no copies.
    void requeue_only() { can_replace_ = false; }

    /// For a task that this run reads for the first time.
    void add(read_task task);
    /// For one that it has published itself. It is held until finish(): another copy would
    /// overtake the same tasks again.
    void add_repeat(read_task task);
    /// Call it when the reader is full.
    asio::awaitable<void> make_room();
    /// True if the unread tasks have to be added too, to keep the queue's order.
    bool needs_the_rest() const {
        return (can_replace_ && rules_.needs_copy == nullptr) || !is_long_;
    }
    /// Call it when the reader has no surplus. What could not be replaced is kept in the reader.
    asio::awaitable<void> finish();
    /// Gives back the tasks themselves: for an end by a failure.
    void keep_all();
    /// Call it if requeued tasks have not become ready.
    void warn_of_hidden_tasks();
    std::uint64_t replaced_count() const { return replaced_count_; }
    /// The copies that the pass has not read again, by priority; -1 means none.
    const std::map<int, std::uint64_t>& queued_copies() const { return queued_copies_; }
    bool was_copy_nacked() const { return was_copy_nacked_; }
    /// True if the queue may have both a task and its copy.
    bool may_have_duplicated() const { return may_have_duplicated_; }

  private:
    void keep(std::vector<read_task>& tasks);
    bool is_requeueing_better() const;
    /// They limit the harm of a length limit, but only where the queue's length reveals one.
    bool needs_small_groups() const { return !reader_.has_read_all() && !rules_.may_have_workers; }
    asio::awaitable<void> replace_all();
    asio::awaitable<bool> replace(std::vector<read_task> group);
    asio::awaitable<bool> copy(const std::vector<read_task>& group, std::size_t end);
    asio::awaitable<std::uint32_t> count_dropped(std::optional<std::uint32_t> before);
    asio::awaitable<void> remove_copies();
    void report_copy(const delivery& original);
    void settle(const std::vector<read_task>& group);

    client client_;
    queue_reader& reader_;
    control_channel& copies_;
    const run_marks& marks_;
    reporter& say_;
    std::string queue_;
    keeping_rules rules_;
    std::vector<read_task> tasks_;
    std::vector<read_task> repeats_;
    std::map<int, std::uint64_t> queued_copies_; // of this run that it has not read, by priority
    bool is_counted_ = true;                     // a return, as a failed delivery
    bool is_long_ = false;                       // the queue: not all of it can be held
    bool can_replace_;                           // as far as we know
    std::vector<bool> is_copied_;                // of a group, each task in turn
    std::uint64_t replaced_count_ = 0;
    bool has_replaced_ = false;
    bool was_copy_nacked_ = false;
    bool may_have_duplicated_ = false;
};

} // namespace taskwire::tools::browse
