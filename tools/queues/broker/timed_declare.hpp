#pragma once

#include <taskwire/channel.hpp>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/co_spawn.hpp>
#include <asio/steady_timer.hpp>

#include <chrono>
#include <memory>
#include <system_error>

namespace taskwire::tools {

/// A queue.declare with a deadline that is shorter than the connection's request timeout.
struct timed_declare {
    spec::queue::declare method;
    std::chrono::milliseconds time_max;
};

/// Sends the declare, and waits at most `request.time_max` for the answer. `Channel` is a channel
/// or a publisher. The broker may still answer later, so drop the channel after a timeout.
/// *Errors*: throws taskwire::error, at the deadline with errc::request_timed_out.
template <class Channel>
asio::awaitable<reply<spec::queue::declare>> declare_in_time(Channel sender,
                                                             timed_declare request) {
    struct deadline {
        asio::cancellation_signal abort;
        bool has_passed = false;
    };
    const auto executor = co_await asio::this_coro::executor;
    const auto state = std::make_shared<deadline>();
    asio::steady_timer timer(executor, request.time_max);
    timer.async_wait([weak = std::weak_ptr(state)](std::error_code /*cancelled*/) {
        if (const auto waiting = weak.lock()) {
            waiting->has_passed = true;
            waiting->abort.emit(asio::cancellation_type::terminal);
        }
    });
    try {
        auto token = asio::bind_cancellation_slot(state->abort.slot(), asio::use_awaitable);
        co_return co_await asio::co_spawn(executor, sender.request(request.method), token);
    } catch (const std::system_error&) {
        if (!state->has_passed)
            throw;
    }
    throw error(failure{make_error_code(errc::request_timed_out)});
}

} // namespace taskwire::tools
