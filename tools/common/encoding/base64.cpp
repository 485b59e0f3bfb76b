#include <common/encoding/base64.hpp>

#include <openssl/evp.h>

#include <algorithm>

namespace taskwire::tools {

namespace {

/// OpenSSL counts in `int`, so it gets pieces: of whole groups, be they of three or of four.
constexpr std::size_t base64_piece_size = std::size_t{3} * 4 * 4096;

void convert_in_pieces(decltype(&EVP_EncodeBlock) convert, std::string_view from, char* to) {
    for (std::size_t at = 0; at < from.size(); at += base64_piece_size) {
        const std::string_view piece = from.substr(at, base64_piece_size);
        to += convert(reinterpret_cast<unsigned char*>(to),
                      reinterpret_cast<const unsigned char*>(piece.data()),
                      static_cast<int>(piece.size()));
    }
}

bool is_base64_digit(char c) {
    return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '+' ||
           c == '/';
}

} // namespace

void append_base64(std::string& out, std::string_view bytes) {
    const std::size_t at = out.size();
    out.resize(at + (bytes.size() + 2) / 3 * 4 + 1);
    convert_in_pieces(EVP_EncodeBlock, bytes, out.data() + at);
    out.pop_back(); // OpenSSL's NUL
}

/// OpenSSL alone would take a `=` in the middle for a zero.
bool decode_base64(std::string text, std::string& out) {
    std::erase_if(text, [](char c) { return c == '\n' || c == '\r'; });
    std::ranges::replace(text, '-', '+');
    std::ranges::replace(text, '_', '/');
    text.erase(text.find_last_not_of('=') + 1);
    const std::size_t digits = text.size();
    if (digits % 4 == 1 || !std::ranges::all_of(text, is_base64_digit))
        return false;
    text.resize((digits + 3) / 4 * 4, 'A');
    out.resize(text.size() / 4 * 3);
    convert_in_pieces(EVP_DecodeBlock, text, out.data());
    out.resize(digits * 3 / 4);
    return true;
}

} // namespace taskwire::tools
