#pragma once

#include <asio/ssl/context.hpp>

#include <taskwire/detail/transport/diagnosis.hpp>
#include <taskwire/tls_options.hpp>

namespace taskwire::detail {

/// The TLS context of one connection. Asio's destructor deletes the application data and the
/// password callback's data of an `SSL_CTX` as if they were Asio's own objects. Here only the
/// program can have set them, so this destructor clears both pointers first.
class tls_context : public asio::ssl::context {
  public:
    tls_context() : asio::ssl::context(tls_client) {}
    tls_context(tls_context&&) noexcept = default;
    ~tls_context();
};

/// Loads the trusted certificates and our own of `options` into `context`, and then passes it to
/// the program's callback. Reads files.
diagnosis configure(tls_context& context, const tls_options& options);

} // namespace taskwire::detail
