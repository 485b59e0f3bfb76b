#include "windows_store.hpp"

#if defined(_WIN32)

#include <windows.h>

#include <wincrypt.h>

#include <fstream>
#include <iterator>
#include <vector>

#include <doctest/doctest.h>

namespace taskwire::test {
namespace {

HCERTSTORE open_machine_store(const wchar_t* name) {
    return ::CertOpenStore(CERT_STORE_PROV_SYSTEM_REGISTRY_W, 0, 0, CERT_SYSTEM_STORE_LOCAL_MACHINE,
                           name);
}

} // namespace

stored_certificate::stored_certificate(const wchar_t* store_name, const std::string& pem_file,
                                       const char* purpose)
    : store_name_(store_name) {
    std::ifstream file{pem_file};
    const std::string pem{std::istreambuf_iterator<char>{file}, {}};
    std::vector<BYTE> der(pem.size());
    auto size = static_cast<DWORD>(der.size());
    REQUIRE(::CryptStringToBinaryA(pem.c_str(), 0, CRYPT_STRING_BASE64HEADER, der.data(), &size,
                                   nullptr, nullptr));
    const auto* certificate = ::CertCreateCertificateContext(X509_ASN_ENCODING, der.data(), size);
    certificate_ = certificate;
    if (purpose != nullptr)
        REQUIRE(::CertAddEnhancedKeyUsageIdentifier(certificate, purpose));
    auto* store = open_machine_store(store_name);
    CHECK(::CertAddCertificateContextToStore(store, certificate, CERT_STORE_ADD_NEW, nullptr));
    ::CertCloseStore(store, 0);
}

stored_certificate::~stored_certificate() {
    auto* store = open_machine_store(store_name_);
    CHECK(::CertDeleteCertificateFromStore(::CertFindCertificateInStore(
        store, X509_ASN_ENCODING, 0, CERT_FIND_EXISTING, certificate_, nullptr)));
    ::CertCloseStore(store, 0);
    ::CertFreeCertificateContext(static_cast<PCCERT_CONTEXT>(certificate_));
}

} // namespace taskwire::test

#endif
