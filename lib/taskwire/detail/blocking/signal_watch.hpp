#pragma once

#include <functional>
#include <initializer_list>

#include <asio/any_io_executor.hpp>

namespace taskwire::detail {

/// Replaces the handlers of these signals, and calls `on_signal` on the executor when this process
/// gets one. The watch ends then, or with the executor's context. A signal has its default effect
/// when no watch is left, and in a forked child.
/// *Errors*: throws std::system_error for a signal that cannot be caught.
void watch_signals(const asio::any_io_executor& executor, std::initializer_list<int> signals,
                   const std::function<void()>& on_signal);

} // namespace taskwire::detail
