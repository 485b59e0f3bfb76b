#pragma once

#include <string>

#include <openssl/x509_vfy.h>

#include <taskwire/tls_options.hpp>

/// Finds the certificates that the operating system trusts.
namespace taskwire::detail {

/// Adds the system's trusted certificates to `store`. Returns false if OpenSSL fails; finding no
/// certificates is not a failure.
bool load_system_certificates(X509_STORE* store);

/// If `store`, loaded according to `options`, trusts no certificate at all, returns where they were
/// expected and what to do. Otherwise returns "".
std::string describe_empty_store(X509_STORE* store, const tls_options& options);

} // namespace taskwire::detail
