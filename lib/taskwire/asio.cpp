// The one source that compiles Asio: with ASIO_SEPARATE_COMPILATION all others only declare it.
#include <taskwire/asio.hpp>

#include <asio/impl/src.hpp>
#include <asio/ssl/impl/src.hpp>

bool taskwire::detail::needs_an_archive_built_with(this_asio) noexcept {
    return true;
}
