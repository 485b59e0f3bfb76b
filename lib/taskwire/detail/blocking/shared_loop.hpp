#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <exception>
#include <mutex>
#include <stop_token>
#include <thread>
#include <vector>

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>

#include <taskwire/detail/async/initiate.hpp>
#include <taskwire/detail/async/own_handler_cache.hpp>

namespace taskwire::detail {

/// An event loop that is run by the threads that wait for it: the pattern Leader/Followers.
///
/// Handing each call to another thread would cost two context switches. So a caller takes a lock,
/// under which the handlers of `get_executor()` run too, and uses the cores as if on their strand.
/// If it has to wait it leads: it reads the socket or runs the reactor, without the lock. Further
/// callers sleep until the leader has their result, or leaves. A thread of the loop's own, the
/// deputy, leads when no calls are made.
class shared_loop {
    struct waiter;

    /// Records, for `is_entered`, that this thread is working in a loop.
    class presence {
      public:
        explicit presence(const shared_loop& in);
        presence(const presence&) = delete;
        presence& operator=(const presence&) = delete;
        ~presence();

        static bool is_in(const shared_loop& loop);

      private:
        static thread_local const presence* innermost_;

        const shared_loop* loop_;
        const presence* outer_;
    };

  public:
    explicit shared_loop(std::chrono::milliseconds linger);
    ~shared_loop() { shut_down(); }

    /// From now on only calls run the loop. Not for a thread that `is_entered`.
    void end_deputy();
    /// Ends the deputy and destroys all handlers. No call may be waiting.
    void shut_down();

    asio::any_io_executor get_executor();
    asio::execution_context& get_context() { return io_; }
    /// The queue for a client on this loop.
    std::shared_ptr<completion_queue> make_queue();
    /// Does this thread hold the lock?
    bool is_inside() const {
        return holder_.load(std::memory_order_relaxed) == std::this_thread::get_id();
    }
    /// Is this thread the deputy, or within a visit, with or without the lock? It must not wait
    /// for the loop then.
    bool is_entered() const { return presence::is_in(*this); }

    /// Have two threads ever waited at once? Needs the lock.
    bool is_shared() const { return waiters_.size() > 1; }

    /// Holds the lock. At its end the handlers run that it has caused, and these write.
    class visit {
      public:
        explicit visit(shared_loop& to) : presence_(to), loop_(to) { loop_.lock(); }
        visit(const visit&) = delete;
        visit& operator=(const visit&) = delete;
        ~visit() { loop_.leave(may_linger_); }

        /// Another visit is likely to follow at once: the handlers may wait for it.
        void linger() { may_linger_ = true; }

      private:
        own_handler_cache cache_;
        presence presence_;
        shared_loop& loop_;
        bool may_linger_ = false;
    };

    /// What a completion holds of a `wait`, which it may outlive.
    struct ticket {
        shared_loop* loop;
        waiter* who;
        operation_id operation;

        /// Ends the wait; false if that is gone, and with it the place for its result.
        bool redeem() const;
    };

    /// A thread's wait for one operation, within a visit.
    class wait {
      public:
        /// The token's callback must call `end_stopped_waits`.
        explicit wait(shared_loop& in, const std::stop_token* token = nullptr);
        wait(const wait&) = delete;
        wait& operator=(const wait&) = delete;
        ~wait();

        const ticket& get_ticket() const { return ticket_; }
        /// Returns when the ticket is redeemed, at the deadline, when the token stops or, if
        /// stoppable, after `stop`.
        void until(time_point deadline, bool is_stoppable) const;
        bool has_stopped_token() const { return ticket_.who->has_stopped_token(); }
        /// Lets `until` wait again after its deadline.
        void renew() const { ticket_.who->is_over = false; }

      private:
        ticket ticket_;
    };

    /// Ends the stoppable waits. Needs the lock.
    void stop();
    /// Ends the waits whose token has stopped. Needs the lock.
    void end_stopped_waits();
    /// The first `stop` queues this handler. Needs the lock.
    void on_stop(callback<> handler) { on_stop_ = std::move(handler); }
    bool is_stopped() const { return is_stopped_; }
    /// From now on every visit writes at its end. Needs the lock.
    void stop_lingering() { may_linger_ = false; }
    /// For `pass_exception_on`. Needs the lock.
    void keep_exception(std::exception_ptr thrown) { thrown_ = std::move(thrown); }
    /// Throws, once, what a handler has thrown. Needs the lock.
    void pass_exception_on() {
        if (thrown_) [[unlikely]]
            std::rethrow_exception(std::exchange(thrown_, nullptr));
    }

  private:
    class executor;
    struct reactor : asio::io_context {
        using io_context::io_context;
        using io_context::shutdown;
    };
    struct waiter {
        bool has_stopped_token() const { return token != nullptr && token->stop_requested(); }

        std::condition_variable bell;
        operation_id operation = 0; ///< 0: it is vacant
        time_point deadline = never;
        const std::stop_token* token = nullptr;
        bool is_stoppable = false;
        bool is_over = false;
        bool is_asleep = false;
        waiter* next_vacant = nullptr;
    };

    void lock();
    void unlock();
    void leave(bool may_linger);
    void push(callback<>&& handler);
    void run_due();
    bool lead(waiter& who, bool may_block);
    bool read_directly(waiter& who);
    void hand_read_to_reactor();
    template <class Function>
    void guarded(Function function);
    void pass_lead_on();
    void sleep(waiter& who, time_point until = never);
    void wake(waiter& who);
    void end_wait(waiter& who);
    void interrupt_leader();
    void watch(time_point deadline);
    void end_late_waits();
    void deputise();

    std::chrono::milliseconds linger_;
    std::mutex mutex_;
    std::atomic<std::thread::id> holder_;
    reactor io_{1};
    asio::executor_work_guard<asio::io_context::executor_type> work_{io_.get_executor()};
    proto::ring<callback<>> due_;
    errands errands_;
    time_point reactor_seen_{};
    time_point read_in_vain_{}; ///< the last direct read that brought nothing
    std::exception_ptr thrown_;
    callback<> on_stop_;
    asio::steady_timer timer_; ///< one for all deadlines
    time_point armed_for_ = never;

    std::deque<waiter> waiters_; ///< never fewer: tickets and `to_ring_` point to them
    waiter* vacant_ = nullptr;
    waiter* leader_ = nullptr;
    std::vector<waiter*>
        to_ring_;              ///< once the lock is free, or they would wake only to wait for it
    std::size_t sleeping_ = 0; ///< callers
    std::size_t waking_ = 0;   ///< callers that were woken, and have yet to take the lock
    bool is_urgent_ = false;   ///< some of `due_` must not linger
    bool was_visited_ = true;  ///< since the deputy looked
    bool is_watched_ = true;   ///< the deputy will look within `linger_`
    bool may_linger_ = true;
    std::atomic<bool> is_stopped_ = false;
    waiter deputy_;
    std::thread thread_;
};

} // namespace taskwire::detail
