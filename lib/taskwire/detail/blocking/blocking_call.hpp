#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include <taskwire/blocking.hpp>
#include <taskwire/detail/async/process.hpp>
#include <taskwire/detail/blocking/blocking_context.hpp>
#include <taskwire/proto/saturating.hpp>

namespace taskwire::detail {

/// The base class of the state that all copies of a blocking handle share.
struct blocking_state {
    std::shared_ptr<blocking_context> context;
};

/// Throws if a handle is default-constructed, moved from, or inherited through fork.
template <class State>
State& require_state(const std::shared_ptr<State>& state) {
    if (!state || state->context->origin.is_inherited()) [[unlikely]]
        throw_unusable_handle(!state);
    return *state;
}

/// Waits for a close. A flush has its own time limit, so `timeout` does not run during a flush, and
/// restarts when the flush ends.
inline void wait_past_flush(const shared_loop::wait& waiting, const records& client,
                            std::chrono::milliseconds timeout, const bool& is_done) {
    for (auto deadline = deadline_after(timeout);; waiting.renew()) {
        waiting.until(deadline, /*is_stoppable=*/false);
        deadline =
            proto::saturating_add(client.flush_count != 0 ? now() : client.flushed_at, timeout);
        if (is_done || deadline <= now() || waiting.has_stopped_token())
            return;
    }
}

/// One call of a blocking handle: it holds the lock, and turns a core's operation into a wait.
class blocking_call {
  public:
    /// A call that does not wait.
    explicit blocking_call(std::shared_ptr<const blocking_state> handle_state)
        : blocking_call(std::move(handle_state), {}, {}, false) {}
    /// A call that may wait. It begins with a cancellation point. If the limit has no time, it
    /// takes `fallback`, or else the client's timeout.
    blocking_call(std::shared_ptr<const blocking_state> handle_state, const wait_limit& limit,
                  std::optional<std::chrono::milliseconds> fallback = {})
        : blocking_call(std::move(handle_state), limit.token(),
                        limit.time_left().or_else([&] { return fallback; }), true) {}

    /// True if the call's own token has stopped.
    bool is_stopped() const { return scope_.token.stop_requested(); }

    /// See `shared_loop::visit::linger`.
    void linger() { visit_.linger(); }
    /// Makes `await` use `wait_past_flush`.
    void outlast_flush(const records& client) { flushing_client_ = &client; }

    /// Calls `start(operation, done)` and waits for `done`, whose arguments go to `take`. False if
    /// the wait ended first: the operation is then cancelled, and `take` gets what that causes.
    /// With a token that has already stopped, it is not started.
    template <class Core, class Start, class Take>
    bool await(Core& core, const Start& start, Take take, bool is_stoppable = false) {
        if (is_stopped())
            return false;
        const shared_loop::wait waiting{loop_, &scope_.token};
        const auto& ticket = waiting.get_ticket();
        bool is_done = false;
        start(ticket.operation, [ticket, &take, &is_done](auto&&... results) {
            if (!ticket.redeem())
                return;
            take(std::forward<decltype(results)>(results)...);
            is_done = true;
        });
        const auto deadline = deadline_after(longest_);
        if (is_stoppable)
            wait_cancellably(waiting, deadline, core, is_done);
        else if (flushing_client_ != nullptr)
            wait_past_flush(waiting, *flushing_client_, longest_, is_done);
        else
            waiting.until(deadline, false);
        if (is_done)
            return true;
        core.cancel(ticket.operation);
        return false;
    }

    /// Like `await`, for an operation that completes with (failure, results…). It throws if the
    /// operation fails, times out or is stopped. The error for a timeout or a stop names `awaited`.
    template <class Core, class Start, class Take>
    void demand(std::string_view awaited, Core& core, const Start& start, Take take) {
        failure fault;
        const bool in_time = await(core, start, [&](const failure& what, auto&&... results) {
            fault = what;
            if (!what)
                take(std::forward<decltype(results)>(results)...);
        });
        if (!in_time)
            throw error{interruption(awaited)};
        if (fault)
            throw error{fault};
    }
    template <class Core, class Start>
    void demand(std::string_view awaited, Core& core, const Start& start) {
        demand(awaited, core, start, [] {});
    }

    std::chrono::milliseconds timeout() const { return longest_; }
    /// Why `await` has returned false.
    failure interruption(std::string_view awaited) const {
        if (is_stopped())
            return failure_with(make_error_code(std::errc::operation_canceled),
                                "stopped waiting for " + std::string{awaited});
        return failure_with(errc::request_timed_out, "waited " + std::to_string(longest_.count()) +
                                                         " ms for " + std::string{awaited});
    }

  private:
    /// How often a wait that may be endless looks for `pthread_cancel`.
    static constexpr std::chrono::milliseconds cancellation_interval{500};

    struct stop_handler {
        void operator()() const { context.on_token_stopped(); }
        blocking_context& context;
    };

    /// The part of a call that is constructed before the lock is taken, and destroyed after the
    /// lock is released.
    struct scope {
        scope(std::shared_ptr<const blocking_state> handle_state, const std::stop_token& stop_token,
              bool may_wait)
            : state(std::move(handle_state)),
              context(*require_state(state).context),
              token(stop_token) {
            if (context.loop.is_entered() || context.callbacks.is_current()) [[unlikely]]
                throw error{failure_with(make_error_code(std::errc::resource_deadlock_would_occur),
                                         "a callback has called its own blocking client; leave "
                                         "that to another thread")};
            if (may_wait)
                cancellation.cancellation_point();
            if (token.stop_possible())
                on_stop.emplace(token, stop_handler{context});
        }
        ~scope() { context.callbacks.catch_up(); }

        cancellation_deferred cancellation;
        /// Keeps the state alive, because `std::exit` in another thread can destroy a global handle
        /// during the call.
        std::shared_ptr<const blocking_state> state;
        blocking_context& context;
        std::stop_token token;
        /// Must be destroyed without the lock: its destructor waits for a running stop callback,
        /// and that callback takes the lock.
        std::optional<std::stop_callback<stop_handler>> on_stop;
    };

    blocking_call(std::shared_ptr<const blocking_state> handle_state, const std::stop_token& token,
                  std::optional<std::chrono::milliseconds> time, bool may_wait)
        : scope_(std::move(handle_state), token, may_wait),
          loop_(scope_.context.loop),
          visit_(loop_),
          longest_(time.value_or(scope_.context.call_timeout)) {
        loop_.pass_exception_on();
        scope_.context.on_call();
    }

    template <class Core>
    void wait_cancellably(const shared_loop::wait& waiting, time_point deadline, Core& core,
                          const bool& is_done) {
        while (true) {
            const auto until = std::min(deadline, coarse_now() + cancellation_interval);
            waiting.until(until, true);
            if (is_done || until == deadline || loop_.is_stopped() || is_stopped())
                return;
            try {
                scope_.cancellation.cancellation_point();
            } catch (...) { // this thread is ending, so leave the next delivery to another thread
                core.cancel(waiting.get_ticket().operation);
                throw;
            }
            waiting.renew();
        }
    }

    scope scope_;
    shared_loop& loop_;
    shared_loop::visit visit_;
    std::chrono::milliseconds longest_;
    const records* flushing_client_ = nullptr;
};

} // namespace taskwire::detail
