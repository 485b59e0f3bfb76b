#pragma once

#include <functional>
#include <memory>

#include <taskwire/detail/blocking/blocking_call.hpp>
#include <taskwire/detail/publishing/window_halves.hpp>
#include <taskwire/detail/recovery/client_core.hpp>

namespace taskwire::detail {

/// The part of a blocking client's state that its publishers, consumers and other handles use.
struct blocking_owner : blocking_state {
    handle<client_core> held{};
};

/// Creates the state of a handle. It is never destroyed where its destructor could not use the
/// loop: in a forked child, or when `std::exit` was called from inside the loop.
template <class State, class... Arguments>
std::shared_ptr<State> make_blocking_state(Arguments&&... arguments) {
    return {new State{std::forward<Arguments>(arguments)...}, [](const State* state) {
                const cancellation_deferred uninterrupted;
                if (!state->context->origin.is_inherited() && !state->context->loop.is_entered())
                    delete state;
            }};
}

/// A publisher, consumer, RPC client or work queue of a blocking client. Destroying it starts a
/// close in the background.
template <class Core>
struct blocking_member : blocking_state {
    blocking_member(std::shared_ptr<const blocking_state> owner, handle<Core> core_handle)
        : blocking_state(*owner), client(std::move(owner)), held(std::move(core_handle)) {}
    ~blocking_member() {
        const shared_loop::visit locked{context->loop};
        held = {};
    }
    Core& core() const { return *held.core(); }

    /// Counts a message or a settlement. Returns true each time that half of the window has been
    /// filled; the buffered frames should then be written at once. If several threads use the
    /// client, it returns false, because they keep the broker busy anyway.
    bool completes_half(std::size_t window) {
        return !context->loop.is_shared() && halves.add(window);
    }

    std::shared_ptr<const blocking_state> client; ///< keeps the client open
    handle<Core> held;
    window_halves halves;
};

/// Calls an operation of a handle's core that has no result.
template <class State, class Operation, class... Arguments>
void await_operation(const std::shared_ptr<State>& state, std::string_view awaited,
                     const wait_limit& within, Operation operation, Arguments... arguments) {
    blocking_call call{state, within};
    auto& core = state->core();
    call.demand(awaited, core, std::bind_front(operation, &core, arguments...));
}

/// Closes a handle. The time of a flush counts towards the timeout only if the caller has given
/// one. A consumer or a client may spend half of the timeout in its `commit_wait`, which leaves the
/// other half for the broker's answer.
template <class State>
void await_close(const std::shared_ptr<State>& state, std::string_view awaited,
                 const wait_limit& within) {
    blocking_call call{state, within};
    auto& core = state->core();
    if (!within.time_left())
        call.outlast_flush(core.queue().records());
    call.demand(awaited, core, [&](operation_id operation, auto done) {
        if constexpr (requires { state->is_closed; })
            state->is_closed = true;
        core.close(operation, std::move(done));
        if constexpr (requires { core.limit_commit_wait(never); })
            core.limit_commit_wait(deadline_after(call.timeout() / 2));
    });
}

} // namespace taskwire::detail
