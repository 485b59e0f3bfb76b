#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <system_error>

#include <asio/bind_executor.hpp>
#include <asio/buffer.hpp>

#include <taskwire/asio.hpp>
#include <taskwire/detail/async/callback.hpp>

namespace taskwire::detail {

using io_callback = callback<std::error_code, std::size_t>;

/// A stream of the user's, of any type. Its operations begin and complete on the strand.
///
/// *Lifetimes*: the stream is kept alive by its pending operations.
struct own_stream {
    template <class Stream>
    own_stream(const std::shared_ptr<Stream>& given, const strand& home) {
        const auto at_home = [given, home](io_callback done) {
            return asio::bind_executor(
                home, [given, done = std::move(done)](
                          std::error_code fault, std::size_t size) mutable { done(fault, size); });
        };
        read = [given, at_home](asio::mutable_buffer into, io_callback done) {
            given->async_read_some(into, at_home(std::move(done)));
        };
        write = [given, at_home](std::span<const asio::const_buffer> pieces, io_callback done) {
            given->async_write_some(pieces, at_home(std::move(done)));
        };
        close = [given] {
            if constexpr (requires { given->lowest_layer(); }) {
                asio_error ignored; // the connection is over, whatever the stream says
                given->lowest_layer().close(ignored);
            } else {
                given->close();
            }
        };
    }

    std::function<void(asio::mutable_buffer, io_callback)> read;
    std::function<void(std::span<const asio::const_buffer>, io_callback)> write;
    std::function<void()> close;
};

} // namespace taskwire::detail
