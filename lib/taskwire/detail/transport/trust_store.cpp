#include <taskwire/detail/transport/trust_store.hpp>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <openssl/err.h>
#include <openssl/x509.h>

#include <taskwire/detail/transport/windows_roots.hpp>

namespace taskwire::detail {
namespace {

/// SSL_CERT_FILE and SSL_CERT_DIR replace the system's store. Source: openssl-env(7).
const char* chosen_bundle() {
    return std::getenv(X509_get_default_cert_file_env());
}

const char* chosen_directories() {
    return std::getenv(X509_get_default_cert_dir_env());
}

bool is_store_chosen() {
    return chosen_bundle() != nullptr || chosen_directories() != nullptr;
}

#if defined(_WIN32)

constexpr char directory_separator = ';';

/// Leaves out OpenSSL's built-in paths. In a cross-build they come from the build machine, and
/// another local user may be able to create them.
bool load_native_store(X509_STORE* store) {
    for (const auto& encoded : windows_root_certificates()) {
        const auto* bytes = encoded.data();
        if (X509* certificate = d2i_X509(nullptr, &bytes, static_cast<long>(encoded.size()))) {
            X509_STORE_add_cert(store, certificate);
            X509_free(certificate);
        }
    }
    return true;
}

#else

constexpr char directory_separator = ':';

/// OpenSSL knows the store of the system that it was built for; a static program may run on
/// another. Source of the places: Go, crypto/x509/root_linux.go.
bool load_native_store(X509_STORE* store) {
    if (X509_STORE_set_default_paths(store) != 1)
        return false;
    constexpr std::array bundles{
        "/etc/ssl/certs/ca-certificates.crt",                // Debian, Alpine
        "/etc/pki/tls/certs/ca-bundle.crt",                  // Fedora
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", // RHEL
        "/etc/ssl/ca-bundle.pem",                            // SUSE
        "/etc/ssl/cert.pem",                                 // Alpine, macOS
    };
    const auto is_readable = [](const char* path) { return std::ifstream(path).is_open(); };
    if (is_readable(X509_get_default_cert_file()))
        return true;
    if (const auto* bundle = std::ranges::find_if(bundles, is_readable); bundle != bundles.end())
        X509_STORE_load_file(store, *bundle);
    return true;
}

#endif

bool has_loaded_certificates(X509_STORE* store) {
    auto* certificates = X509_STORE_get1_all_certs(store);
    const int count = sk_X509_num(certificates);
    sk_X509_pop_free(certificates, X509_free);
    return count != 0;
}

/// OpenSSL reads a directory's certificates on demand, by names such as "5ad8a5d6.0". So it can
/// also use a directory that we may not list. Source: X509_LOOKUP_hash_dir(3).
bool may_have_certificates(const std::string& directories) {
    std::istringstream list{directories};
    for (std::string directory; std::getline(list, directory, directory_separator);) {
        std::error_code error;
        for (std::filesystem::directory_iterator entry{directory, error}, end; entry != end;
             entry.increment(error))
            if (entry->path().extension() == ".0")
                return true;
        if (error == std::errc::permission_denied)
            return true;
    }
    return false;
}

} // namespace

bool load_system_certificates(X509_STORE* store) {
    if (!(is_store_chosen() ? X509_STORE_set_default_paths(store) == 1 : load_native_store(store)))
        return false;
    ERR_clear_error(); // an unreadable certificate matters only if the handshake needs it
    return true;
}

std::string describe_empty_store(X509_STORE* store, const tls_options& options) {
    if (has_loaded_certificates(store))
        return {};
    const std::string problem = "no trusted certificates were found ";
    if (!options.ca_directory.empty())
        return may_have_certificates(options.ca_directory)
                   ? ""
                   : problem + "in '" + options.ca_directory +
                         "': check the path, and run 'openssl rehash' on it";
    if (!options.ca_file.empty())
        return problem + "in '" + options.ca_file + "': it has only revocation lists";
    const char* directories = chosen_directories();
    if (may_have_certificates(directories != nullptr ? directories : X509_get_default_cert_dir()))
        return {};
    return problem + (is_store_chosen()
                          ? "in SSL_CERT_FILE or SSL_CERT_DIR: correct or unset these variables"
                          : "on this system: install its CA certificates, or name a CA file");
}

} // namespace taskwire::detail
