#pragma once

#include <string>

namespace taskwire::test {

/// Keeps a certificate in one of the machine's Windows stores while it lives.
class stored_certificate {
  public:
    /// `purpose` is an OID to which the certificate is restricted.
    stored_certificate(const wchar_t* store_name, const std::string& pem_file,
                       const char* purpose = nullptr);
    stored_certificate(const stored_certificate&) = delete;
    stored_certificate& operator=(const stored_certificate&) = delete;
    ~stored_certificate();

  private:
    const wchar_t* store_name_;
    const void* certificate_ = nullptr; ///< wincrypt.h does not mix with OpenSSL's headers
};

} // namespace taskwire::test
