#pragma once

#include <common/console/reporter.hpp>
#include <common/io/end_signals.hpp>
#include <common/io/wake_up.hpp>
#include <queues/browse/overtaking.hpp>
#include <queues/browse/queue_reader.hpp>
#include <queues/browse/returner.hpp>
#include <queues/browse/run_marks.hpp>

#include <taskwire/client.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools::browse {

/// What a pass does if it starts during a memory or disk alarm, which blocks copies. Whatever the
/// rule, the pass refuses to start during an alarm if requeue_rule::needs_copies(), unless
/// pass_plan::is_unchecked is set.
enum class alarm_rule {
    ignore, // check for an alarm only for that refusal
    requeue,
    requeue_if_unchecked, // a requeue loses nothing, but does other harm
    refuse,               // the command cannot work without publishing
};

/// The options and callbacks of a queue_pass. Of the callbacks, only `visit` is required.
struct pass_plan {
    std::string queue;
    keeping_rules keeping = {};
    requeue_rule requeues = {};
    alarm_rule on_alarm = alarm_rule::refuse;
    bool is_unchecked = false;               // --unchecked
    std::optional<std::uint64_t> limit = {}; // the maximum number of tasks to read
    /// If not 0, the command expects to need only the first `head_size` tasks, and then to reach
    /// `limit` or call queue_pass::skip_rest(). If that happens, the pass requeues those tasks
    /// where that is safe. It then reads only as many more tasks as are needed to keep the queue's
    /// order, even beyond `limit`.
    std::uint64_t head_size = 0;
    /// The borrowed channel for tasks that leave the queue. Null means queue_pass::copies().
    control_channel* outlet = nullptr;
    /// Whether to read on while new tasks may have overtaken those that were there at the start.
    bool is_search = false;

    /// Called after the tasks are counted and before any is read. Returning false ends the pass.
    std::function<asio::awaitable<bool>()> approve = {};
    /// Called once for each task. Now or later, the task must be acknowledged through
    /// queue_pass::reader(), or put back with queue_pass::keep().
    std::function<asio::awaitable<void>(read_task)> visit = {};
    /// Called when the reader holds too many unacknowledged tasks. The callback must settle tasks
    /// that `visit` has received.
    std::function<asio::awaitable<void>()> make_room = {};
    /// Called after the last visit, to settle the remaining tasks.
    std::function<asio::awaitable<void>()> conclude = {};
};

enum class pass_end { read, no_such_queue, not_approved };

/// Reads once through the tasks that are in a queue when the pass starts. The commands `failed`,
/// `peek` and `move` are built on this class. A signal stops the reading, and a lost connection
/// ends the pass.
/// *Lifetimes*: it must outlive its coroutines; the reporter is borrowed.
/// *Thread safety*: none; everything on the strand.
class queue_pass {
  public:
    queue_pass(connection_pool& pool, reporter& log);

    /// Makes the pass. However the pass ends, the tasks that were not acknowledged are back in the
    /// queue. *Errors*: throws taskwire::error, the advice_error of a function of the plan, or one
    /// that refuses to read because no copy could be published.
    asio::awaitable<pass_end> run(client main_client, pass_plan plan);

    // The members below are for the plan's callbacks, and for reading the results after run().

    void keep(read_task task) { returner_->add(std::move(task)); }
    /// Like keep(), but copies the task only if a requeue could lose it.
    void requeue(read_task task) { returner_->requeue(std::move(task)); }
    /// Stops the reading, unless the remaining tasks must be read and put back to keep the queue's
    /// order.
    void skip_rest() { skips_rest_ = true; }
    queue_reader& reader() { return *reader_; }
    /// How many tasks were put back as copies at the end of the queue.
    std::uint64_t replaced_count() const { return returner_ ? returner_->replaced_count() : 0; }
    /// The problem to report if tasks that were to stay may have been dropped or duplicated.
    std::optional<advice> harm() const { return returner_ ? returner_->harm() : std::nullopt; }
    control_channel& copies() { return copies_; }
    control_channel& outlet() const { return *plan_.outlet; }
    const run_marks& marks() const { return marks_; }
    bool skips_rest() const { return skips_rest_; }
    /// True if the queue had another consumer at the start, or another pass has copied our copies.
    bool has_company() const { return reader_->has_company() || is_chased_; }
    /// True if this pass has read a copy that another pass published after this pass started.
    /// Copies that workers publish do not count.
    bool has_overlapped() const { return has_overlapped_; }
    /// True if a search has stopped reading on, although new tasks may still hide older ones.
    bool was_overtaken() const { return was_overtaken_; }
    /// True if a search has read new tasks, although no consumer took older ones. The new tasks may
    /// then have overtaken some of a lower priority than any that was read.
    bool may_have_missed_low_priorities() const {
        return overtaking_.has_read_arrivals() && !was_overtaken_ && !has_company();
    }
    /// True if the pass could not read far enough to keep the places of requeued tasks.
    bool may_have_reordered() const { return count_to_read_ > 0; }
    /// True if the queue has nacked a copy, as a full queue does.
    bool was_copy_nacked() const { return returner_ && returner_->was_copy_nacked(); }
    /// The number of the signal that has stopped the pass, or 0.
    int signal() const { return signal_; }

  private:
    asio::awaitable<pass_end> prepare(int default_priority);
    asio::awaitable<void> check_copying();
    asio::awaitable<std::optional<advice>> probe();
    asio::awaitable<void> read_all();
    asio::awaitable<void> read_round();
    asio::awaitable<void> visit(read_task task);
    bool may_have_missed_tasks() const;
    asio::awaitable<std::uint64_t> count_unread();
    asio::awaitable<std::optional<read_task>> next();
    void review_head();
    asio::awaitable<void> close();
    void on_blocked(bool is_blocked, std::string_view reason);
    void on_signal(int number);
    bool take_repeat(read_task& task);
    void show_progress();

    reporter& log_;
    pass_plan plan_;
    std::unique_ptr<queue_reader> reader_;
    wake_up probe_changed_;
    std::string alarm_reason_; // the reason in connection.blocked
    control_channel copies_;
    run_marks marks_;
    overtaking overtaking_{0, 0};
    std::unique_ptr<returner> returner_;
    end_signals signals_;
    /// How many more tasks must be read after the head; see requeue_rule::count_to_read_after().
    std::uint64_t count_to_read_ = 0;
    int signal_ = 0;
    bool has_alarm_ = false; // the broker had an alarm when the pass started
    bool is_started_ = false;
    bool skips_rest_ = false;
    bool is_chased_ = false;
    bool has_overlapped_ = false;
    bool was_overtaken_ = false;
};

} // namespace taskwire::tools::browse
