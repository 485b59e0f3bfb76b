#pragma once

#include <functional>
#include <string>

#include <taskwire/proto/sasl.hpp>
#include <taskwire/toolchain.hpp>

struct ssl_ctx_st; // OpenSSL's SSL_CTX

namespace taskwire {

/// How a connection to an endpoint with `tls` is protected. The defaults verify the server against
/// the system's trust store, by the endpoint's host name or IP address; they need TLS 1.2 or newer.
///
/// Files are PEM. They are read for every connection, so the next one uses a renewed certificate.
/// Every copy wipes its key and passphrase when it is destroyed.
struct tls_options {
    std::string ca_file{};          ///< trusted certificates, instead of the system's
    std::string ca_directory{};     ///< likewise, named by hash (`openssl rehash`)
    std::string crl_file{};         ///< revoked certificates; "": revocation is not checked
    std::string certificate_file{}; ///< our own, followed by its issuers; "": none
    std::string key_file{};         ///< its key; "": it is in `certificate_file`
    std::string key_passphrase{};

    std::string server_name{};    ///< sent (SNI) and verified instead of the endpoint's host
    bool send_server_name = true; ///< never sent for an IP address

    /// Accepts any server. Anybody between it and us can then read and change everything.
    bool insecure_no_verification = false;

    std::string certificate_pem{}; ///< used in place of the contents of `certificate_file`
    std::string key_pem{};         ///< likewise for `key_file`
    std::string ca_pem{};          ///< likewise for `ca_file`

    /// Gets the new `SSL_CTX` of each connection, after the settings above, for example to set a
    /// key that stays in a TPM or HSM. `certificate_file` then needs no key. If it returns false or
    /// throws, connecting fails with errc::tls_options_refused, and no other host is tried.
    ///
    /// A callback from `SSL_CTX_set_verify` gets the last word on the broker's chain, but its mode
    /// cannot turn verification off. `SSL_CTX_set_cert_cb` has no effect; use
    /// `SSL_CTX_set_client_cert_cb`.
    /// *Thread safety*: in all APIs it runs on the connection's strand, which it blocks. It must
    /// not use the client. Each connection calls a copy of it, so keep any state outside.
    std::function<bool(ssl_ctx_st*)> configure_context{};

    ~tls_options() {
        proto::wipe(key_passphrase);
        proto::wipe(certificate_pem); // it may include the key
        proto::wipe(key_pem);
    }
};

} // namespace taskwire
