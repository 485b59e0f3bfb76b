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

// Except on x86, Asio 1.22 keeps its per-thread state under keys that static objects create and
// delete. These must outlive a global client too. As inline variables they share their guards with
// the instantiations in other sources, so only this earlier initialisation runs.
#if defined(__GNUC__) && !defined(ASIO_HAS_THREAD_KEYWORD_EXTENSION) &&                            \
    !defined(BOOST_ASIO_HAS_THREAD_KEYWORD_EXTENSION)
namespace {
using running_threads =
    asio::detail::call_stack<asio::detail::thread_context, asio::detail::thread_info_base>;
using running_strands =
    asio::detail::call_stack<asio::detail::strand_executor_service::strand_impl>;
} // namespace

template <>
[[gnu::init_priority(101)]] inline asio::detail::tss_ptr<running_threads::context>
    running_threads::top_{};
template <>
[[gnu::init_priority(101)]] inline asio::detail::tss_ptr<running_strands::context>
    running_strands::top_{};
#endif
