#pragma once

#include <asio/ssl/context.hpp>

#include <taskwire/detail/transport/diagnosis.hpp>
#include <taskwire/tls_options.hpp>

namespace taskwire::detail {

/// Loads the trusted certificates and our own of `options` into `context`. Reads files.
diagnosis configure(asio::ssl::context& context, const tls_options& options);

} // namespace taskwire::detail
