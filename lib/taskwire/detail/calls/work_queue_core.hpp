#pragma once

#include <memory>
#include <set>
#include <string>
#include <utility>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/calls/reply_queues.hpp>
#include <taskwire/detail/calls/work_queue_topology.hpp>
#include <taskwire/detail/recovery/client_core.hpp>
#include <taskwire/detail/rpc/call_table.hpp>

namespace taskwire::detail {

/// The operations of a `work_queue`. Each ends once, in `complete`.
///
/// Tasks are published in order. If the next task lacks something (a queue, the publisher, or room
/// in the publisher's window), a *step* provides it, and only one step runs at a time. The one
/// exception to the order is a call that has no reply queue yet. It is set aside, so that it does
/// not hold up the submits behind it.
/// *Lifetimes*: from `open` until it has closed, its client keeps it alive.
/// *Thread safety*: only on the strand.
class work_queue_core : public std::enable_shared_from_this<work_queue_core> {
  public:
    using result_callback = callback<const failure&, task_result&&>;

    work_queue_core(std::shared_ptr<client_core> owner, std::string_view name,
                    const work_queue_options& options);

    const strand& get_strand() const { return client_->get_strand(); }
    completion_queue& queue() const { return client_->queue(); }

    /// Shows a task to the observer before `start`. Any thread may call this.
    task_request observed(task_request request) const {
        request.observe(queue().records(), topology_.queue());
        return request;
    }

    void open(operation_id operation, result_callback done);
    /// The result of a submit has only the id. With `waits_for_room`, this task may exceed the
    /// limits; the caller must then wait while `is_overfull` is true.
    void start(task_request request, operation_id operation, result_callback done,
               bool waits_for_room = false);
    bool is_overfull() const;
    /// Takes the arguments of the callback of `start`, and returns a notice that reports the
    /// failure if the program never reads it. Returns null if nothing has failed, or if the task
    /// was confirmed. A failed call whose task was confirmed has the task's id in its result.
    std::unique_ptr<failure_notice> watch_reading(const failure& fault, const task_result& result);
    /// Calls back when a task was confirmed or has ended.
    void wait_progress(operation_id operation, close_callback done) {
        progress_waiters_.add(operation, std::move(done));
    }
    void cancel(operation_id operation);
    /// Ends the calls, flushes the submits, and deletes the reply queue.
    void close(operation_id operation, close_callback done);
    /// Call it when nobody waits for results any more. Unconfirmed calls continue as submits.
    void detach_calls();
    /// Call it when the last handle is gone. The work queue closes after its last operation.
    void release(std::shared_ptr<void> held);

  private:
    friend class loops<work_queue_core>;
    using task_number = call_id;
    enum class state { open, closing, cleaning_up, closed };
    /// What is known about a task's arrival in its queue.
    enum class arrival { none, unknown, confirmed };

    struct pending_task {
        task_request request; ///< without its body once it is confirmed
        time_point deadline;
        operation_id operation = 0;
        result_callback done;
        operation_id publishing = 0; ///< nonzero while the publish is in flight
        arrival arrived = arrival::none;
        bool is_repeated = false;
        /// The task's queue seemed to have no leader when the task was published again.
        bool may_lack_leader = false;
        bool was_nacked = false;
        std::string target{};     ///< the queue to which it was published again
        bool is_detached = false; ///< a call whose result nobody awaits; it ends with its confirm
        std::shared_ptr<const reply_queues::address> reply_to{};
        bool is_flushed = false; ///< `flush_` waits for its confirm

        bool is_unconfirmed() const {
            return arrived != arrival::confirmed && request.operation != task_request::kind::open;
        }
    };
    using task_map = call_table<pending_task>;

    template <class Member, class... Bound>
    auto deferred(Member member, Bound... bound);

    failure refusal_of(const task_request& request, bool waits_for_room) const;
    void advance();
    std::optional<work_queue_topology::declaration> next_declaration(task_number number,
                                                                     const task_request& task);
    bool start_step(task_number number, const task_request& task);
    void end_step(task_number number, const failure& fault);
    void on_backoff_over(std::error_code /*stopped*/) { is_in_step_ = false; }
    void send_request(proto::encoded_method method, close_callback done);
    void on_declared(task_number number, const work_queue_topology::declaration& sent,
                     const failure& answer);
    void note_counts(const spec::queue::declare_ok& queue);
    void on_publisher_closed(const failure& /*ignored*/);
    void on_room(task_number number, const failure& fault);

    void publish(task_map::iterator position);
    void on_outcome(task_number number, const publish_outcome& outcome);
    bool prepare_replies();
    void on_replies_lost(const reply_queues::address& lost, const failure& cause, bool is_new);
    void accept(const delivery& reply);

    // work_queue_ending.cpp
    void complete(task_map::iterator position, const failure& fault, task_result result = {});
    void fail(task_map::iterator position, const failure& cause);
    template <class Predicate>
    void fail_if(const failure& cause, Predicate matches);
    failure explain_timeout(const pending_task& task) const;
    void expire(task_map::iterator late);
    void on_queue_checked(const failure& answer);

    void flush(flush_scope scope, flush_callback done);
    void drop_flushed(const failure& cause);
    void on_client_closing(const failure& /*cancelled*/);
    void close_when_idle(operation_id operation, close_callback done);
    void clean_up();
    void finish_closing(std::error_code /*stopped*/ = {});
    void end(const failure& cause);
    void abandon();

    std::shared_ptr<client_core> client_;
    work_queue_options options_;
    task_format::uuid_source uuids_;
    work_queue_topology topology_;
    task_format::message_builder messages_;
    std::shared_ptr<publisher_core> publisher_;
    std::shared_ptr<reply_queues> replies_; ///< null until the first call

    const operation_id step_ = next_operation();
    bool is_in_step_ = false;
    bool needs_new_channel_ = false;
    bool awaits_election_ = false;
    std::set<std::string> maybe_leaderless_; ///< queue names
    task_number rechecked_for_ = 0;          ///< the last task that needed a new delay queue
    asio::steady_timer backoff_timer_;
    proto::growing_pause backoff_{std::chrono::milliseconds{50}, std::chrono::seconds{1}};

    task_map tasks_;
    std::set<task_number> unsent_;
    std::set<task_number> unaddressed_; ///< calls that wait for a reply queue
    std::vector<task_number> overdue_;  ///< calls that wait for a check of the work queue
    time_point check_deadline_{};
    waiters<> progress_waiters_;
    std::size_t unconfirmed_bytes_ = 0;

    state state_ = state::open;
    failure refusal_ = failure_with(errc::channel_closed, "the work queue is closed");
    failure unsubmitted_; ///< the first failure to submit a task while closing
    const operation_id client_watch_ = next_operation();
    loops<work_queue_core> loops_;
    asio::steady_timer cleanup_timer_;
    waiters<> close_waiters_;
    flush_timer flush_;
};

/// Wraps a member function as a callback for another core. Cores call back in the middle of a state
/// transition, so the member function is queued and runs afterwards, followed by `advance`.
template <class Member, class... Bound>
auto work_queue_core::deferred(Member member, Bound... bound) {
    return [weak = weak_from_this(),
            call = [member, bound...](work_queue_core& self, auto&... results) {
                (self.*member)(bound..., std::move(results)...);
            }](auto&&... results) {
        if (const auto alive = weak.lock())
            alive->queue().push(
                [weak, call, ... kept = std::forward<decltype(results)>(results)]() mutable {
                    if (const auto self = weak.lock(); self && self->state_ != state::closed) {
                        call(*self, kept...);
                        self->advance();
                    }
                });
    };
}

template <class Predicate>
void work_queue_core::fail_if(const failure& cause, Predicate matches) {
    for (auto next = tasks_.begin(); next != tasks_.end();)
        if (const auto each = next++; matches(each->second))
            fail(each, cause);
}

} // namespace taskwire::detail
