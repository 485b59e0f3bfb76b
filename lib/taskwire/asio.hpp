#pragma once

#include <taskwire/toolchain.hpp>

// The parts of Asio that the client uses.

#include <asio/any_io_executor.hpp>
#include <asio/associated_allocator.hpp>
#include <asio/associated_cancellation_slot.hpp>
#include <asio/associated_executor.hpp>
#include <asio/async_result.hpp>
#include <asio/awaitable.hpp>
#include <asio/dispatch.hpp>
#include <asio/execution/outstanding_work.hpp>
#include <asio/post.hpp>
#include <asio/prefer.hpp>
#include <asio/strand.hpp>
#include <asio/use_awaitable.hpp>
#include <asio/use_future.hpp>
#include <asio/version.hpp>

// Without this macro Asio's choice of allocation functions depends on the headers before it: one
// source could free with one function what another allocated with the other.
#if !defined(ASIO_DISABLE_STD_ALIGNED_ALLOC) && !defined(BOOST_ASIO_DISABLE_STD_ALIGNED_ALLOC)
#error "define ASIO_DISABLE_STD_ALIGNED_ALLOC, as the target taskwire::client does"
#endif

namespace taskwire {

/// Serialises all that happens on one connection.
using strand = asio::strand<asio::any_io_executor>;

namespace detail {

template <int Version>
struct standalone_asio {};
template <int Version>
struct boost_asio {};

#if defined(TASKWIRE_BOOST_ASIO)
using this_asio = boost_asio<BOOST_ASIO_VERSION>;
/// What Asio's functions and tokens know; it converts to a std::error_code.
using asio_error = boost::system::error_code;
using asio_exception = boost::system::system_error;
/// Merely wrapped, a code of the system would equal none of `asio::error`.
inline asio_error to_asio_error(std::error_code code) {
    if (code.category() == std::system_category())
        return {code.value(), boost::system::system_category()};
    return code;
}
#else
using this_asio = standalone_asio<ASIO_VERSION>;
using asio_error = std::error_code;
using asio_exception = std::system_error;
inline asio_error to_asio_error(std::error_code code) {
    return code;
}
#endif

/// The archive holds a part of Asio, and defines this for that Asio alone: with other headers a
/// program does not link. An initialiser calls it, since a linker may drop a mere reference.
bool needs_an_archive_built_with(this_asio) noexcept;
inline const bool has_the_archives_asio = needs_an_archive_built_with(this_asio{});

} // namespace detail
} // namespace taskwire
