#pragma once

#include <asio/ssl/context.hpp>

#include <taskwire/detail/transport/diagnosis.hpp>
#include <taskwire/tls_options.hpp>

namespace taskwire::detail {

/// The context of one connection. Asio would delete the application data and the password data of
/// an `SSL_CTX` as objects of its own, but here they can only be the program's.
class tls_context : public asio::ssl::context {
  public:
    tls_context() : asio::ssl::context(tls_client) {}
    tls_context(tls_context&&) = default;
    ~tls_context();
};

/// Loads the trusted certificates and our own of `options` into `context`, and then passes it to
/// the program's callback. Reads files.
diagnosis configure(tls_context& context, const tls_options& options);

} // namespace taskwire::detail
