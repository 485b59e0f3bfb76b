#include <common/encoding/text_decoder.hpp>

#include <common/encoding/text.hpp>

#include <utf8cpp/utf8.h>

#include <array>
#include <cstddef>
#include <iterator>
#include <utility>

namespace taskwire::tools {

namespace {

constexpr char invalid_utf8 = '\xff';
/// A line feed in the wrong byte order. Unicode has no such character.
constexpr char32_t swapped_line_feed = 0x0a00;

/// The characters for the bytes 0x80 to 0x9f. All other bytes mean the same as in Latin-1.
/// Source: WHATWG Encoding Standard.
constexpr std::u16string_view windows_1252_extras =
    u"€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ";

bool is_high_surrogate(char32_t unit) {
    return unit >= 0xd800 && unit < 0xdc00;
}

} // namespace

std::string_view text_decoder::decode(std::string_view bytes, bool is_last) {
    if (from_ == text_encoding::utf8)
        return bytes;
    text_.clear();
    if (from_ == text_encoding::windows_1252) {
        for (const char each : bytes) {
            const char32_t code = static_cast<unsigned char>(each);
            utf8::append(code >= 0x80 && code < 0xa0 ? char32_t{windows_1252_extras[code - 0x80]}
                                                     : code,
                         std::back_inserter(text_));
        }
    } else {
        undecoded_ += bytes;
        decode_utf16(is_last);
    }
    if (!text_.empty() && !std::exchange(has_started_, true) && !text_.starts_with(utf8_mark))
        text_.insert(0, utf8_mark);
    return text_;
}

/// Converts one character at a time, so that a lone surrogate spoils only its own row.
void text_decoder::decode_utf16(bool is_last) {
    const std::size_t low = from_ == text_encoding::utf16_little_endian ? 0 : 1;
    const auto unit_at = [this, low](std::size_t offset) -> char32_t {
        return (256U * static_cast<unsigned char>(undecoded_[offset + 1 - low])) +
               static_cast<unsigned char>(undecoded_[offset + low]);
    };
    std::size_t offset = 0;
    for (; offset + 2 <= undecoded_.size(); offset += 2) {
        if (unit_at(offset) == swapped_line_feed) {
            text_ += '\0'; // the readers refuse a NUL, and their error names both byte orders
            continue;
        }
        const bool is_pair = is_high_surrogate(unit_at(offset));
        if (is_pair && offset + 4 > undecoded_.size())
            break;
        const std::array code_units{unit_at(offset), is_pair ? unit_at(offset + 2) : U'\0'};
        try {
            utf8::utf16to8(code_units.begin(), code_units.end() - (is_pair ? 0 : 1),
                           std::back_inserter(text_));
            offset += is_pair ? 2 : 0;
        } catch (const utf8::invalid_utf16&) {
            text_ += invalid_utf8;
        }
    }
    undecoded_.erase(0, offset);
    if (is_last && !undecoded_.empty())
        text_ += invalid_utf8;
}

} // namespace taskwire::tools
