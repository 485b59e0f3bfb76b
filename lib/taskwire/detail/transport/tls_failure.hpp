#pragma once

#include <string>

#include <openssl/x509.h>

#include <taskwire/detail/transport/diagnosis.hpp>

/// Explains OpenSSL's errors to the user who has to correct the cause.
namespace taskwire::detail {

/// Why `context` did not accept the certificate chain, with the name of the faulty certificate.
diagnosis describe_verification(X509_STORE_CTX* context);

/// Whether the server asked for our certificate before TLS failed, and whether we have one.
enum class client_certificate { not_wanted, missing, given };

/// What `fault`, from the handshake or a read after it, means.
diagnosis describe_tls_fault(std::error_code fault, client_certificate ours);

} // namespace taskwire::detail
