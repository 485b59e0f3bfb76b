#include <common/encoding/text_decoder.hpp>

#include <cstddef>
#include <utility>

namespace taskwire::tools {

namespace {

constexpr char32_t byte_order_mark = 0xfeff;
constexpr char invalid_utf8 = '\xff';

/// The characters for the bytes 0x80 to 0x9f. All other bytes mean the same as in Latin-1.
/// Source: WHATWG Encoding Standard.
constexpr std::u16string_view windows_1252_extras =
    u"€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ";

bool is_high_surrogate(char32_t unit) {
    return unit >= 0xd800 && unit < 0xdc00;
}

bool is_low_surrogate(char32_t unit) {
    return unit >= 0xdc00 && unit < 0xe000;
}

} // namespace

std::string_view text_decoder::decode(std::string_view bytes, bool is_last) {
    if (from_ == text_encoding::utf8)
        return bytes;
    text_.clear();
    if (from_ != text_encoding::windows_1252) {
        undecoded_ += bytes;
        decode_utf16(is_last);
        return text_;
    }
    for (const char each : bytes) {
        const char32_t code = static_cast<unsigned char>(each);
        append(code >= 0x80 && code < 0xa0 ? windows_1252_extras[code - 0x80] : code);
    }
    return text_;
}

void text_decoder::decode_utf16(bool is_last) {
    const std::size_t low = from_ == text_encoding::utf16_little_endian ? 0 : 1;
    const auto unit_at = [this, low](std::size_t offset) -> char32_t {
        return (256U * static_cast<unsigned char>(undecoded_[offset + 1 - low])) +
               static_cast<unsigned char>(undecoded_[offset + low]);
    };
    std::size_t offset = 0;
    for (; offset + 2 <= undecoded_.size(); offset += 2) {
        const char32_t unit = unit_at(offset);
        if (is_high_surrogate(unit) && offset + 4 > undecoded_.size())
            break;
        if (is_high_surrogate(unit) && is_low_surrogate(unit_at(offset + 2))) {
            offset += 2;
            append(0x10000 + ((unit - 0xd800) << 10U) + (unit_at(offset) - 0xdc00));
        } else {
            append(unit); // a lone surrogate gives invalid UTF-8
        }
    }
    undecoded_.erase(0, offset);
    if (is_last && !undecoded_.empty())
        text_ += invalid_utf8;
}

void text_decoder::append(char32_t code) {
    if (!std::exchange(has_started_, true) && code != byte_order_mark)
        text_ += "\ufeff";
    // The number of UTF-8 continuation bytes.
    unsigned left = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    const unsigned lead = left == 0 ? 0 : 0xff80U >> left;
    text_ += static_cast<char>(lead | (code >> (6 * left)));
    while (left-- > 0)
        text_ += static_cast<char>(0x80U | ((code >> (6 * left)) & 0x3fU));
}

} // namespace taskwire::tools
