#include <taskwire/detail/transport/tls_context.hpp>

#include <algorithm>
#include <exception>
#include <memory>

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <taskwire/detail/transport/trust_store.hpp>
#include <taskwire/error.hpp>
#include <taskwire/failure.hpp>

namespace taskwire::detail {
namespace {

/// Keeps OpenSSL usable until the process has ended. By default it frees its tables in an exit
/// handler, which runs before the destructor of a global client, and while other threads still use
/// their connections. Only the first initialisation can turn that off, so this precedes the
/// program's own static objects. Source: OPENSSL_init_crypto(3), OPENSSL_INIT_NO_ATEXIT.
union openssl_keeper {
    openssl_keeper() : asio_state() { OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr); }
    ~openssl_keeper() {} // NOLINT(modernize-use-equals-default): it leaves its member alive

    /// Every ssl::context shares it, and the last owner unloads OpenSSL's configuration.
    asio::ssl::detail::openssl_init<> asio_state;
};
#if defined(__GNUC__)
[[gnu::init_priority(101)]]
#endif
const openssl_keeper openssl_kept;

/// `text` with OpenSSL's last reason, or the system's if that is the cause.
diagnosis refused(std::string text) {
    const auto last = ERR_peek_last_error();
    if (const auto first = ERR_peek_error(); ERR_SYSTEM_ERROR(first))
        text += ": " + std::error_code{ERR_GET_REASON(first), std::system_category()}.message();
    else if (const char* reason = ERR_reason_error_string(last); reason != nullptr)
        text += std::string{": "} + reason;
    ERR_clear_error();
    return {errc::tls_options_refused, std::move(text)};
}

struct passphrase_source {
    const std::string& text;
    bool was_asked = false;
};

/// Without a callback OpenSSL would ask for the passphrase on the terminal, and wait.
int give_passphrase(char* to, int size, int, void* source) {
    auto& [passphrase, was_asked] = *static_cast<passphrase_source*>(source);
    was_asked = true;
    if (passphrase.size() > static_cast<std::size_t>(size))
        return -1;
    std::copy(passphrase.begin(), passphrase.end(), to);
    return static_cast<int>(passphrase.size());
}

/// PEM text, or else the file that has it.
struct pem_source {
    const std::string& text;
    const std::string& file;
    const char* option;

    bool empty() const { return text.empty() && file.empty(); }
    std::string name() const { return file.empty() ? option : "'" + file + "'"; }
    std::unique_ptr<BIO, decltype(&BIO_free)> open() const {
        return {text.empty() ? BIO_new_file(file.c_str(), "r")
                             : BIO_new_mem_buf(text.data(), static_cast<int>(text.size())),
                BIO_free};
    }
};

bool trust_all(SSL_CTX* context, const pem_source& authorities) {
    if (authorities.text.empty())
        return SSL_CTX_load_verify_locations(context, authorities.file.c_str(), nullptr) == 1;
    const auto from = authorities.open();
    if (!from)
        return false;
    const std::string none;
    passphrase_source passphrase{none};
    auto* entries = PEM_X509_INFO_read_bio(from.get(), nullptr, give_passphrase, &passphrase);
    int count = 0;
    for (int i = 0; i < sk_X509_INFO_num(entries); ++i)
        if (X509* certificate = sk_X509_INFO_value(entries, i)->x509)
            count += X509_STORE_add_cert(SSL_CTX_get_cert_store(context), certificate);
    sk_X509_INFO_pop_free(entries, X509_INFO_free);
    return count > 0;
}

diagnosis trust(SSL_CTX* context, const tls_options& options) {
    const pem_source authorities{options.ca_pem, options.ca_file, "ca_pem"};
    if (authorities.empty() && options.ca_directory.empty()) {
        if (!load_system_certificates(SSL_CTX_get_cert_store(context)))
            return refused("cannot use the system's trust store");
        return {};
    }
    if (!authorities.empty() && !trust_all(context, authorities))
        return refused("cannot read certificates from " + authorities.name());
    if (!options.ca_directory.empty() &&
        SSL_CTX_load_verify_locations(context, nullptr, options.ca_directory.c_str()) != 1)
        return refused("cannot read certificates from '" + options.ca_directory + "'");
    return {};
}

/// Source: X509_VERIFY_PARAM_set_flags(3): CRL_CHECK looks at the server's own certificate.
diagnosis check_revocation(SSL_CTX* context, const std::string& path) {
    auto* store = SSL_CTX_get_cert_store(context);
    auto* lookup = X509_STORE_add_lookup(store, X509_LOOKUP_file());
    if (lookup == nullptr || X509_load_crl_file(lookup, path.c_str(), X509_FILETYPE_PEM) < 1)
        return refused("cannot read revoked certificates from '" + path + "'");
    X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK);
    return {};
}

bool use_chain(SSL_CTX* context, BIO* from, passphrase_source& passphrase) {
    using certificate = std::unique_ptr<X509, decltype(&X509_free)>;
    if (from == nullptr)
        return false;
    const auto next = [&] {
        return certificate{PEM_read_bio_X509_AUX(from, nullptr, give_passphrase, &passphrase),
                           X509_free};
    };
    if (const auto own = next(); !own || SSL_CTX_use_certificate(context, own.get()) != 1)
        return false;
    while (const auto issuer = next())
        if (SSL_CTX_add1_chain_cert(context, issuer.get()) != 1)
            return false;
    if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) // which is the regular end
        return false;
    ERR_clear_error();
    return true;
}

bool use_key(SSL_CTX* context, BIO* from, passphrase_source& passphrase) {
    if (from == nullptr)
        return false;
    const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key{
        PEM_read_bio_PrivateKey(from, nullptr, give_passphrase, &passphrase), EVP_PKEY_free};
    return key && SSL_CTX_use_PrivateKey(context, key.get()) == 1;
}

diagnosis use_client_certificate(SSL_CTX* context, const tls_options& options) {
    const pem_source chain{options.certificate_pem, options.certificate_file, "certificate_pem"};
    const pem_source separate_key{options.key_pem, options.key_file, "key_pem"};
    const pem_source& key = separate_key.empty() ? chain : separate_key;
    if (key.empty())
        return {};
    if (chain.empty())
        return {errc::tls_options_refused, "a private key is given without a certificate"};
    passphrase_source passphrase{options.key_passphrase};
    if (!use_chain(context, chain.open().get(), passphrase))
        return refused("cannot read the client certificate from " + chain.name());
    if (!use_key(context, key.open().get(), passphrase)) {
        if (options.configure_context && separate_key.empty() && !passphrase.was_asked)
            return {}; // the key is left to the callback
        return refused(std::string{passphrase.was_asked ? "wrong passphrase, or " : ""} +
                       "cannot read the private key from " + key.name());
    }
    if (SSL_CTX_check_private_key(context) != 1)
        return refused("the key in " + key.name() + " belongs to another certificate");
    return {};
}

/// Calls `configure_context`, and checks that it leaves no certificate without a key, or the
/// reverse. OpenSSL keeps one pair for each algorithm, and drops a key when it gets a certificate
/// that does not match. So a key of another algorithm, or a mismatched certificate, leaves half of
/// a pair.
diagnosis call_program(SSL_CTX* context, const tls_options& options) {
    ERR_clear_error();
    try {
        if (!options.configure_context(context))
            return refused("configure_context has failed");
    } catch (...) {
        return refused("configure_context has thrown: " + what_of(std::current_exception()));
    }
    ERR_clear_error();
    if ((SSL_CTX_get0_certificate(context) == nullptr) !=
        (SSL_CTX_get0_privatekey(context) == nullptr))
        return {errc::tls_options_refused,
                "after configure_context, the client certificate or its private key is missing"};
    return {};
}

} // namespace

tls_context::~tls_context() {
    if (auto* native = native_handle()) {
        SSL_CTX_set_app_data(native, nullptr);
        SSL_CTX_set_default_passwd_cb_userdata(native, nullptr);
    }
}

diagnosis configure(tls_context& context, const tls_options& options) {
    auto* native = context.native_handle();
    ERR_clear_error();
    // For `insecure_no_verification`; otherwise the stream turns verification on.
    SSL_CTX_set_verify(native, SSL_VERIFY_NONE, nullptr);
    if (SSL_CTX_set_min_proto_version(native, TLS1_2_VERSION) != 1)
        return refused("this OpenSSL has no TLS 1.2");
    if (!options.insecure_no_verification) {
        if (auto fault = trust(native, options))
            return fault;
        if (!options.crl_file.empty())
            if (auto fault = check_revocation(native, options.crl_file))
                return fault;
    }
    if (auto fault = use_client_certificate(native, options); fault || !options.configure_context)
        return fault;
    auto fault = call_program(native, options);
    fault.is_final = true; // each further call with a wrong PIN could lock a token
    return fault;
}

} // namespace taskwire::detail
