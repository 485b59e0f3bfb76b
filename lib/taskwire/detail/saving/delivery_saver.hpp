#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/async/loops.hpp>
#include <taskwire/detail/async/waiters.hpp>
#include <taskwire/detail/broker/delivery_order.hpp>
#include <taskwire/detail/publishing/flush_timer.hpp>
#include <taskwire/detail/saving/limit_watch.hpp>
#include <taskwire/detail/task_format/delay.hpp>
#include <taskwire/detail/task_format/queue_plan.hpp>
#include <taskwire/settle_result.hpp>

namespace taskwire::detail {

class copy_writer;
struct copy_order;

/// Method: ack, nack or reject.
template <class Method>
bool requeues(const Method& settlement) {
    if constexpr (requires { settlement.requeue; })
        return settlement.requeue;
    else
        return false;
}

/// Moves deliveries to other queues. A message goes to the failed queue if it is near the delivery
/// limit, or if `run` has given up on it. A delayed task that arrives before it is due goes to a
/// retry queue. A consumer creates its saver at the first such delivery. For basic.get, a client
/// has one saver for each queue.
///
/// The original is settled only after the copy is confirmed. An original that is near the delivery
/// limit is rejected and not acknowledged, so that a dead-letter policy still applies to it.
/// *Thread safety*: only on the strand.
class delivery_saver : public std::enable_shared_from_this<delivery_saver> {
  public:
    /// The callbacks of the consumer or client that owns it.
    struct owner {
        /// A delivery goes to the program after all.
        std::function<void(delivery&&)> hand_over;
        /// Called when the confirms of copies are overdue. The owner should then keep the originals
        /// from using up its prefetch.
        std::function<void()> on_overdue = [] {};
        /// May the broker be sending further deliveries?
        std::function<bool()> expects_deliveries = [] { return false; };
    };

    static std::shared_ptr<delivery_saver> make(completion_queue& queue, std::string queue_name,
                                                std::string failed_queue, owner callbacks);
    delivery_saver(completion_queue& queue, std::string queue_name, std::string failed_queue,
                   owner callbacks);
    ~delivery_saver();

    /// Call it for each delivery that `is_near_limit`. True if the saver has taken the
    /// message, which the program must then not get.
    bool intercept(const std::shared_ptr<channel_core>& channel, delivery& message,
                   const declared_queue& declared);
    /// Copies a message that has failed for good, and then acknowledges it, unless `is_settled`.
    void move_to_failed_queue(const std::shared_ptr<channel_core>& channel, delivery message,
                              const std::string& cause, std::uint64_t attempt_count,
                              bool is_settled, callback<const delivery&> on_refused);
    /// Keeps a delayed task from the program until it is due. If the saver still holds the task at
    /// `return_at`, it requeues the task. A remaining delay of under a second is spent in memory,
    /// but only if half of the prefetch stays free for other messages.
    void postpone(const std::shared_ptr<channel_core>& channel, delivery task,
                  const task_format::delay_left& delay, time_point return_at,
                  std::uint16_t prefetch);

    void on_taken(delivery_id message);
    /// Call it before settling a single delivery. If it returns a result, the saver has dealt with
    /// the delivery, and the caller must not send the settlement.
    std::optional<settle_result> before_settlement(delivery_id message, bool is_requeue);
    /// Saves the deliveries that the broker has taken back.
    void on_interrupted();

    bool is_empty() const { return entries_.empty(); }
    /// The number of deliveries that only the saver may settle.
    std::size_t taken_count() const { return copying_count_ + waiting_count_; }
    /// True if only the saver may settle this delivery.
    bool has_taken_over(delivery_id message) const;
    /// True if only the saver may settle this delivery, or if the program has not taken it yet.
    bool withholds(delivery_id message) const;
    /// True if any requeue would make the queue discard or dead-letter the message.
    bool cannot_requeue(delivery_id message) const;
    /// A message on its last attempt could not be saved, so the close must not count an attempt.
    bool needs_free_requeue() const { return needs_free_requeue_; }

    /// The broker takes back a delivery that is in flight during a cancel or a close, and that
    /// discards a dead letter whose count is over the limit. If such a delivery may be in flight,
    /// this function returns true, and calls back a little later.
    bool await_deliveries(callback<> done);
    /// Call it after each delivery.
    void on_delivery();

    /// Like `flush`, for the owner's close.
    void close(operation_id operation, close_callback done);
    bool cancel(operation_id operation) { return close_waiters_.cancel(operation); }
    /// See `pending_copies`.
    void flush(callback<> done);
    void give_up();

  private:
    friend class loops<delivery_saver>;

    enum class state : std::uint8_t {
        unseen,  ///< it waits for the program
        seen,    ///< the program has it
        probing, ///< waits to learn whether its queue is a quorum queue
        copying,
        waiting, ///< a delayed task that waits until it is due, or until its copy is retried
        left_to_close,
    };
    enum class queue_kind : std::uint8_t { unasked, maybe_quorum, other };
    struct delay_state {
        task_format::delay_left left; ///< at its arrival
        time_point due_at;
        time_point return_at;
        bool may_wait_here;
        task_format::retry_priority priority;
        asio::steady_timer timer;
        std::chrono::milliseconds retry_queue{}; ///< of its latest copy
        bool was_refused = false;
    };
    struct entry {
        std::shared_ptr<const delivery> message;
        std::shared_ptr<channel_core> channel;
        limit_risk risk = limit_risk::none;
        state step = state::unseen;
        bool is_given_up = false; ///< by `run`
        bool is_requeued = false; ///< by the program
        bool is_settled = false;  ///< with `no_ack`
        std::string error{};
        std::uint64_t attempt_count = 0;
        callback<const delivery&> on_refused{};
        std::unique_ptr<delay_state> delay{}; ///< null unless it is a delayed task

        bool holds() const { return !is_given_up && !delay; }
        bool is_urgent() const { return holds() && attempt_count >= urgent_saving_count; }
        bool is_being_saved() const { return step == state::probing || step == state::copying; }
        bool is_with_owner() const { return step == state::unseen || step == state::seen; }
        bool is_stale() const;
        bool has_free_requeue() const;
    };
    using entry_map = std::map<delivery_id, entry, delivery_order>;

    // delivery_saver.cpp
    void save(entry& original);
    void probe_queue_type(session& connection);
    void on_probed(const failure& answer);
    void write_copy(entry& original);
    copy_order failed_copy_of(const entry& original) const;
    void on_written(delivery_id message, const failure& fault);
    void on_confirmed(entry& original);
    void on_refused(entry& original, const failure& fault);
    void end_saving(entry& original, state next);
    void forget(const entry& original);
    void update_hold();
    void watch_copies();
    void make_room() const;
    static std::string remedy_for(const failure& refusal);
    void report_refusal(const failure& fault, bool may_be_lost);
    void report(log_level level, const std::string& text) const;

    // delivery_saver_delays.cpp
    void continue_delay(entry& task);
    void wait_until(entry& task, time_point end);
    copy_order delay_copy_of(const entry& task) const;
    void on_delay_refused(entry& task, const failure& fault);

    // delivery_saver_closing.cpp
    void end_delivery_wait();
    void continue_closing();
    void abandon();

    std::shared_ptr<completion_queue> queue_;
    std::string queue_name_;
    std::string failed_queue_;
    owner owner_;
    std::shared_ptr<copy_writer> writer_;
    queue_kind kind_ = queue_kind::unasked;
    entry_map entries_;
    std::size_t copying_count_ = 0;
    /// The copying deliveries that a crash brings nearer to the limit.
    std::size_t holding_count_ = 0;
    /// Those of `holding_count_` that have reached `urgent_saving_count`.
    std::size_t urgent_count_ = 0;
    std::size_t waiting_count_ = 0;
    asio::steady_timer overdue_timer_;
    bool is_overdue_ = false;
    bool was_urgent_ = false; ///< whether a copy was urgent when copies were last overdue
    bool is_holding_ = false;
    bool is_probing_ = false;
    bool needs_free_requeue_ = false;
    std::string last_refusal_; ///< so that a repeated one is reported once

    bool has_seen_dead_letter_ = false;
    time_point active_at_{}; ///< the last delivery or settlement
    asio::steady_timer delivery_timer_;
    std::vector<callback<>> delivery_waiters_;
    bool is_delivery_wait_over_ = false; ///< true while `delivery_waiters_` are being called

    bool is_closing_ = false;
    flush_timer flush_;
    waiters<> close_waiters_;
    asio::steady_timer lifetime_; ///< never expires; holds `loops_` while there are waiters
    loops<delivery_saver> loops_;
};

} // namespace taskwire::detail
