// This source is compiled on its own, because macros of wincrypt.h collide with OpenSSL's types.
#include <taskwire/detail/transport/windows_roots.hpp>

#if defined(_WIN32)

#include <windows.h>

#include <wincrypt.h>

#include <algorithm>
#include <memory>
#include <span>
#include <string_view>

namespace taskwire::detail {
namespace {

struct store_closer {
    void operator()(HCERTSTORE store) const { ::CertCloseStore(store, 0); }
};
using system_store = std::unique_ptr<void, store_closer>;

/// The user's view of a store includes the machine's certificates and those of group policies.
system_store open_store(const wchar_t* name) {
    return system_store{::CertOpenStore(CERT_STORE_PROV_SYSTEM_W, 0, 0,
                                        CERT_SYSTEM_STORE_CURRENT_USER | CERT_STORE_READONLY_FLAG,
                                        name)};
}

/// An empty list of purposes allows all if the last error is CRYPT_E_NOT_FOUND, and otherwise none.
/// Source: the reference of CertGetEnhancedKeyUsage.
bool is_for_servers(PCCERT_CONTEXT certificate) {
    const auto is_unrestricted = [] {
        return ::GetLastError() == static_cast<DWORD>(CRYPT_E_NOT_FOUND);
    };
    DWORD size = 0;
    if (!::CertGetEnhancedKeyUsage(certificate, 0, nullptr, &size))
        return is_unrestricted();
    std::vector<CERT_ENHKEY_USAGE> buffer(size / sizeof(CERT_ENHKEY_USAGE) + 1);
    ::SetLastError(0);
    if (!::CertGetEnhancedKeyUsage(certificate, 0, buffer.data(), &size) ||
        buffer[0].cUsageIdentifier == 0)
        return is_unrestricted();
    return std::ranges::any_of(
        std::span{buffer[0].rgpszUsageIdentifier, buffer[0].cUsageIdentifier},
        [](std::string_view purpose) { return purpose == szOID_PKIX_KP_SERVER_AUTH; });
}

bool contains(const system_store& store, PCCERT_CONTEXT certificate) {
    if (!store)
        return false;
    const auto* match = ::CertFindCertificateInStore(store.get(), X509_ASN_ENCODING, 0,
                                                     CERT_FIND_EXISTING, certificate, nullptr);
    if (match == nullptr)
        return false;
    ::CertFreeCertificateContext(match);
    return true;
}

} // namespace

std::vector<std::vector<unsigned char>> windows_root_certificates() {
    const auto roots = open_store(L"Root");
    if (!roots)
        return {};
    const auto distrusted = open_store(L"Disallowed");
    std::vector<std::vector<unsigned char>> certificates;
    PCCERT_CONTEXT root = nullptr; // each call frees the previous one
    while ((root = ::CertEnumCertificatesInStore(roots.get(), root)) != nullptr)
        if (is_for_servers(root) && !contains(distrusted, root))
            certificates.emplace_back(root->pbCertEncoded,
                                      root->pbCertEncoded + root->cbCertEncoded);
    return certificates;
}

} // namespace taskwire::detail

#endif
