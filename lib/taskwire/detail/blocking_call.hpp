#pragma once

#include <algorithm>
#include <memory>
#include <string>

#include <taskwire/blocking.hpp>
#include <taskwire/detail/shared_loop.hpp>

namespace taskwire::detail {

/// What all handles of a blocking client share.
struct blocking_context {
    explicit blocking_context(const blocking::timing& times)
        : loop(std::clamp<std::chrono::milliseconds>(times.linger, std::chrono::milliseconds{1},
                                                     std::chrono::hours{24})),
          call_timeout(times.call_timeout) {}

    shared_loop loop;
    std::chrono::milliseconds call_timeout;
};

/// One call of a blocking handle: it holds the lock, and turns a core's operation into a wait.
class blocking_call : public shared_loop::visit {
  public:
    explicit blocking_call(blocking_context& in, blocking::timeout within = {})
        : visit(from_outside(in.loop)), loop_(in.loop), longest_(within.value_or(in.call_timeout)) {
        loop_.pass_exception_on();
    }

    /// Calls `start(operation, done)` and waits for `done`, whose arguments go to `take`. False if
    /// the wait ended first: the operation is then cancelled, and `take` gets what that causes.
    template <class Core, class Start, class Take>
    bool await(Core& core, const Start& start, Take take, bool is_stoppable = false) {
        const shared_loop::wait waiting{loop_};
        const auto& ticket = waiting.get_ticket();
        bool is_done = false;
        start(ticket.operation, [ticket, &take, &is_done](auto&&... results) {
            if (!ticket.redeem())
                return;
            take(std::forward<decltype(results)>(results)...);
            is_done = true;
        });
        waiting.until(deadline_after(longest_), is_stoppable);
        if (is_done)
            return true;
        core.cancel(ticket.operation);
        return false;
    }

    /// Like `await` for an operation that completes with (failure, results…), but throws a failure,
    /// and the end of the time, in which it names what was `awaited`.
    template <class Core, class Start, class Take>
    void demand(std::string_view awaited, Core& core, const Start& start, Take take) {
        failure fault;
        const bool in_time = await(core, start, [&](const failure& what, auto&&... results) {
            fault = what;
            if (!what)
                take(std::forward<decltype(results)>(results)...);
        });
        if (!in_time)
            throw error{failure_with(errc::request_timed_out, waited_for(awaited))};
        if (fault)
            throw error{fault};
    }
    template <class Core, class Start>
    void demand(std::string_view awaited, Core& core, const Start& start) {
        demand(awaited, core, start, [] {});
    }

    std::string waited_for(std::string_view awaited) const {
        return "waited " + std::to_string(longest_.count()) + " ms for " + std::string{awaited};
    }

  private:
    static shared_loop& from_outside(shared_loop& loop) {
        if (loop.is_inside()) [[unlikely]]
            throw error{failure_with(make_error_code(std::errc::resource_deadlock_would_occur),
                                     "a callback has called its own blocking client; leave that to "
                                     "another thread")};
        return loop;
    }

    shared_loop& loop_;
    std::chrono::milliseconds longest_;
};

} // namespace taskwire::detail
