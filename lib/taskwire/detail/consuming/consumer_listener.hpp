#pragma once

#include <cstdint>
#include <functional>
#include <thread>

#include <taskwire/detail/async/completions.hpp>
#include <taskwire/detail/async/initiate.hpp>

namespace taskwire::detail {

enum class consumer_event : std::uint8_t {
    subscribed,
    changed, ///< a delivery may be ready, or the prefetch may be used up
    /// Deliveries that were taken but not started must be put back now, as if never taken.
    recalled,
    interrupted,     ///< it has ended, or the broker has taken deliveries back
    close_requested, ///< like `recalled`, and the last chance to settle deliveries
    closing,         ///< its channel is about to be closed on this side
    abandoned,       ///< the io_context is being destroyed
};

template <class Token>
inline constexpr bool is_future = false;
template <class Allocator>
inline constexpr bool is_future<asio::use_future_t<Allocator>> = true;
template <class Token>
inline constexpr bool is_future<with_reason_t<Token>> = is_future<Token>;

/// Starts `consumer::drain`, and identifies who waits for it: a handler must not wait for itself.
struct drain_request {
    template <class Token>
    static drain_request with() {
        return {.thread = is_future<Token> ? std::this_thread::get_id() : std::thread::id{}};
    }
    drain_request for_slot(asio::cancellation_slot slot) const { return {slot, thread}; }
    void operator()(consumer_core& self, operation_id operation, close_callback done) const;

    bool is_awaited_by(asio::cancellation_slot slot) const {
        return coroutine.is_connected() && coroutine == slot;
    }

    asio::cancellation_slot coroutine{}; ///< identifies the awaiting coroutine; only compared
    std::thread::id thread{};            ///< the thread that has received the drain's future
};

/// The callbacks of whatever takes a consumer's deliveries for the program: the handlers of `run`,
/// or an RPC client. Any function may be empty.
struct consumer_listener {
    std::function<void(consumer_event)> on_event{};
    /// A settlement with `multiple` leaves these deliveries out.
    std::function<bool()> withholds_any{};
    std::function<bool(delivery_id)> withholds{};
    std::function<void(const drain_request&, operation_id, close_callback)> drain{};
    /// False if the operation is not the listener's.
    std::function<bool(operation_id)> cancel{};
    /// True for an RPC client, which publishes on the consumer's channel. If the broker refuses a
    /// call and closes that channel, a client's consumer continues on a new channel.
    bool makes_calls = false;
};

} // namespace taskwire::detail
