#pragma once

#include <common/console/reporter.hpp>
#include <queues/broker/advice.hpp>
#include <queues/browse/copies.hpp>
#include <queues/browse/queue_reader.hpp>
#include <queues/browse/requeue_rule.hpp>
#include <queues/browse/run_marks.hpp>

#include <taskwire/client.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::browse {

/// Puts tasks that were read back into their queue, by a requeue or by a copy. The keeping_rules
/// say which is preferred, and the requeue_rule overrides them where a requeue could lose a task. A
/// copy is published to the end of the queue, and the original is acknowledged once the copy is
/// confirmed. The queue keeps its order if every task is copied. If the queue does not accept
/// copies, the tasks are requeued.
/// *Lifetimes*: the reader, the copies, the marks and the reporter are borrowed.
/// *Thread safety*: none; everything on the strand.
class returner {
  public:
    returner(client on, queue_reader& from, control_channel& copies, const run_marks& marks,
             reporter& say, std::string queue, keeping_rules rules, requeue_rule requeues);

    /// Call it when the reader is open.
    asio::awaitable<void> prepare();
    /// From now on it publishes no copies.
    void requeue_only() { can_replace_ = false; }

    /// From now on, copies a task only if a requeue could lose it. This also applies to the tasks
    /// that were already added.
    void prefer_requeues();

    /// For a task that this run reads for the first time.
    void add(read_task task);
    /// Like add(), but copies the task only if a requeue could lose it.
    void requeue(read_task task);
    /// For a copy that this run has published and has now read again. It is held until finish(),
    /// because another copy would overtake the same unread tasks again.
    void add_repeat(read_task task);
    /// Call it when the reader is full.
    asio::awaitable<void> make_room();
    /// True if the unread tasks have to be added too, to keep the queue's order.
    bool needs_the_rest() const {
        return (can_replace_ && rules_.prefers_copies && rules_.needs_copy == nullptr) || !is_long_;
    }
    /// Puts back all remaining tasks. Call it once queue_reader::surplus() returns nothing. Tasks
    /// that could not be copied are left to the reader, which requeues them.
    asio::awaitable<void> finish();
    /// Leaves all tasks that are still held to the reader, which requeues them. This is for a pass
    /// that ends with a failure.
    void keep_all();
    /// True if a task is requeued against the requeue_rule, because it could not be copied.
    bool takes_risk() const { return takes_risk_; }
    /// Call it if requeued tasks have not become ready.
    void on_missing_tasks();
    std::uint64_t replaced_count() const { return replaced_count_; }
    /// The copies that the pass has not read again, by priority; -1 means none.
    const std::map<int, std::uint64_t>& queued_copies() const { return queued_copies_; }
    bool was_copy_nacked() const { return was_copy_nacked_; }
    /// The problem to report if tasks may have been dropped or duplicated.
    std::optional<advice> harm() const;

  private:
    void keep(const read_task& task);
    void keep(std::vector<read_task>& tasks);
    asio::awaitable<void> run_trial();
    bool is_requeueing_better() const;
    /// Small groups limit how many tasks a length limit can drop before that is noticed. They help
    /// only without workers, because only then does the queue's length reveal a dropped task.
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
    requeue_rule requeues_;
    broker_facts facts_;
    std::vector<read_task> tasks_;     // to be copied
    std::vector<read_task> undecided_; // the task for the trial, and those to be requeued after it
    std::vector<read_task> repeats_;
    std::map<int, std::uint64_t> queued_copies_; // this run's unread copies, by priority
    // The queue has more tasks than the reader can hold.
    bool is_long_ = false;
    bool can_replace_ = true;     // false once copies have failed or are ruled out
    std::vector<bool> is_copied_; // for each task of the current group
    std::uint64_t replaced_count_ = 0;
    bool has_replaced_ = false;
    bool was_copy_nacked_ = false;
    bool may_have_duplicated_ = false;
    bool takes_risk_ = false;
    bool may_have_lost_ = false;
};

} // namespace taskwire::tools::browse
