#include <taskwire/detail/recovery/login_certificate.hpp>

#include <filesystem>
#include <fstream>

namespace taskwire::detail {
namespace {

/// Leaves anything but a readable, regular file to OpenSSL, which reports the errors.
void read_pem(const std::string& path, std::string& text) {
    constexpr std::size_t size_max = std::size_t{1} << 20U;
    if (path.empty() || !text.empty())
        return;
    std::error_code fault;
    const auto size = std::filesystem::file_size(path, fault);
    if (fault || size > size_max)
        return;
    text.resize(static_cast<std::size_t>(size));
    if (!std::ifstream{path, std::ios::binary}.read(text.data(),
                                                    static_cast<std::streamsize>(size)))
        proto::wipe(text);
}

} // namespace

const tls_options& login_certificate::begin_login(const tls_options& configured) {
    tried_ = falls_back_ && accepted_ ? *accepted_ : configured;
    read_pem(tried_.certificate_file, tried_.certificate_pem);
    read_pem(tried_.key_file, tried_.key_pem);
    return tried_;
}

bool login_certificate::end_login(const failure& fault) {
    if (!falls_back_ || fault.code != errc::client_certificate_refused)
        outcome_ = fault;
    if (!fault)
        accepted_ = tried_;
    const bool has_changed = accepted_ && (accepted_->certificate_pem != tried_.certificate_pem ||
                                           accepted_->key_pem != tried_.key_pem);
    // A broker can refuse a certificate by hanging up, so any failure counts.
    falls_back_ = has_changed && !falls_back_;
    return falls_back_;
}

} // namespace taskwire::detail
