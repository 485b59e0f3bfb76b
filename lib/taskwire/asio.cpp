// The one source that compiles Asio: with ASIO_SEPARATE_COMPILATION all others only declare it.
#include <taskwire/asio.hpp>

#include <asio/impl/src.hpp>
#include <asio/ssl/impl/src.hpp>

#include <taskwire/error.hpp>

bool taskwire::detail::needs_an_archive_built_with(this_asio) noexcept {
    return true;
}

namespace taskwire::detail {
namespace {

/// An error category is a static object that is constructed at its first use. Constructing them all
/// before the program's own static objects makes them outlive a global client, which can still
/// report errors from its destructor.
struct category_keeper {
    category_keeper() noexcept {
        taskwire_category();
        reply_category();
        asio::error::get_system_category();
        asio::error::get_netdb_category();
        asio::error::get_addrinfo_category();
        asio::error::get_misc_category();
        asio::error::get_ssl_category();
        asio::ssl::error::get_stream_category();
    }
};
#if defined(__GNUC__)
[[gnu::init_priority(101)]]
#endif
const category_keeper categories_kept;

} // namespace
} // namespace taskwire::detail
