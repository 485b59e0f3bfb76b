#pragma once

#include <common/io/descriptor.hpp>

#include <taskwire/asio.hpp>

#include <asio/posix/stream_descriptor.hpp>
#include <asio/redirect_error.hpp>

#include <unistd.h>

#include <array>

namespace taskwire::tools {

/// Reads a line from the terminal on stdin without blocking the event loop, which must keep sending
/// heartbeats. Returns true if the line starts with y or Y.
inline asio::awaitable<bool> await_yes(asio::any_io_executor executor) {
    // Restores stdin's flags afterwards, because the parent process shares the terminal.
    const status_flags_guard flags(STDIN_FILENO);
    asio::posix::stream_descriptor terminal(executor, ::dup(STDIN_FILENO));
    std::error_code fault;
    co_await terminal.async_wait(asio::posix::stream_descriptor::wait_read,
                                 asio::redirect_error(asio::use_awaitable, fault));
    std::array<char, 64> answer{};
    const bool has_answer = !fault && ::read(STDIN_FILENO, answer.data(), answer.size()) > 0;
    co_return has_answer && (answer[0] == 'y' || answer[0] == 'Y');
}

} // namespace taskwire::tools
