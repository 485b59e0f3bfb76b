#include <taskwire/detail/task_format/message_id.hpp>

#include <openssl/evp.h>

#if defined(__linux__)
#include <sys/random.h>
#else
#include <openssl/rand.h>
#endif

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <span>
#include <stdexcept>
#include <system_error>

namespace taskwire::detail::task_format {

namespace {

void append_hex(std::string& out, std::span<const std::uint8_t> bytes) {
    constexpr std::string_view digits = "0123456789abcdef";
    for (const std::uint8_t byte : bytes) {
        out += digits[byte >> 4U];
        out += digits[byte & 0x0fU];
    }
}

/// OpenSSL's generator is slow to start, which a short-lived program would notice.
void fill_with_random(std::span<std::uint8_t> bytes) {
#if defined(__linux__)
    // A signal may cut short a request for more than 256 bytes.
    for (std::size_t filled = 0; filled < bytes.size();) {
        const ssize_t got = ::getrandom(bytes.data() + filled, bytes.size() - filled, 0);
        if (got < 0 && errno != EINTR)
            throw std::system_error(errno, std::generic_category(), "getrandom");
        filled += got > 0 ? static_cast<std::size_t>(got) : 0;
    }
#else
    if (RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) != 1)
        throw std::system_error(make_error_code(std::errc::io_error), "RAND_bytes");
#endif
}

} // namespace

std::optional<std::string_view> message_id_of(const spec::basic::properties& properties) {
    return properties.message_id == "" ? std::nullopt : properties.message_id;
}

std::string make_uuid_v7(std::uint64_t unix_ms, const std::array<std::uint8_t, 10>& random) {
    std::array<std::uint8_t, 16> bytes{};
    for (unsigned i = 0; i < 6; ++i)
        bytes[i] = static_cast<std::uint8_t>(unix_ms >> (40 - 8 * i));
    std::copy(random.begin(), random.end(), bytes.begin() + 6);
    bytes[6] = static_cast<std::uint8_t>(0x70U | (bytes[6] & 0x0fU)); // version 7
    bytes[8] = static_cast<std::uint8_t>(0x80U | (bytes[8] & 0x3fU)); // variant 10
    std::string text;
    text.reserve(36);
    append_hex(text, std::span(bytes).first(4));
    for (const std::size_t at : {4U, 6U, 8U}) {
        text += '-';
        append_hex(text, std::span(bytes).subspan(at, 2));
    }
    text += '-';
    append_hex(text, std::span(bytes).subspan(10));
    return text;
}

std::optional<std::uint64_t> time_of_uuid_v7(std::string_view text) {
    if (text.size() != 36 || text[8] != '-' || text.substr(13, 2) != "-7")
        return std::nullopt;
    const std::string digits = std::string(text.substr(0, 8)).append(text.substr(9, 4));
    const char* const end = digits.data() + digits.size();
    std::uint64_t unix_ms = 0;
    const bool is_hex = std::from_chars(digits.data(), end, unix_ms, 16).ptr == end;
    return is_hex ? std::optional(unix_ms) : std::nullopt;
}

std::string uuid_source::next() {
    std::array<std::uint8_t, 10> random{};
    if (pool_.size() - used_ < random.size()) {
        fill_with_random(pool_);
        used_ = 0;
    }
    std::copy_n(pool_.begin() + static_cast<std::ptrdiff_t>(used_), random.size(), random.begin());
    used_ += random.size();
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
    return make_uuid_v7(static_cast<std::uint64_t>(ms), random);
}

std::string chained_id(std::string_view parent, std::uint64_t position) {
    constexpr std::size_t parent_size_max = 128;
    return (parent.size() > parent_size_max ? sha256_hex(parent) : std::string(parent)) + "." +
           std::to_string(position);
}

std::string sha256_hex(std::string_view body) {
    std::array<std::uint8_t, EVP_MAX_MD_SIZE> digest{};
    unsigned size = 0;
    if (EVP_Digest(body.data(), body.size(), digest.data(), &size, EVP_sha256(), nullptr) != 1)
        throw std::runtime_error("SHA-256 is not available");
    std::string text;
    append_hex(text, std::span(digest).first(size));
    return text;
}

} // namespace taskwire::detail::task_format
