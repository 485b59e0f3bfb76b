#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

/// The characters of a JSON string, for those who read one and those who write one.
namespace taskwire::tools {

/// The front of a text, as far as it is printable ASCII that needs no escape.
inline std::string_view plain_front(std::string_view text) {
    using sixteen = signed char __attribute__((vector_size(16)));
    const auto is_special = [](auto c) { return c < ' ' || c > '~' || c == '"' || c == '\\'; };
    std::size_t size = 0;
    for (sixteen block{}; text.size() - size >= sizeof block;) {
        std::memcpy(&block, text.data() + size, sizeof block);
        for (const auto found : std::bit_cast<std::array<std::uint64_t, 2>>(is_special(block))) {
            if (found != 0)
                return {text.data(), size + static_cast<std::size_t>(std::countr_zero(found)) / 8};
            size += sizeof found;
        }
    }
    while (size < text.size() && !is_special(text[size]))
        ++size;
    return {text.data(), size};
}

/// Bytes of the character at the front; 0 if it is not UTF-8. Source: RFC 3629, section 4.
inline std::size_t character_size(std::string_view text) {
    const auto first = static_cast<unsigned char>(text.front());
    if (first < 0x80)
        return 1;
    const std::size_t size = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    if (first < 0xc2 || first > 0xf4 || text.size() < size)
        return 0;
    unsigned lowest = first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
    unsigned highest = first == 0xed ? 0x9f : first == 0xf4 ? 0x8f : 0xbf;
    for (const char each : text.substr(1, size - 1)) {
        const auto octet = static_cast<unsigned char>(each);
        if (octet < lowest || octet > highest)
            return 0;
        lowest = 0x80;
        highest = 0xbf;
    }
    return size;
}

inline bool is_utf8(std::string_view text) {
    text.remove_prefix(plain_front(text).size());
    while (!text.empty()) {
        const std::size_t size = character_size(text);
        if (size == 0)
            return false;
        text.remove_prefix(size);
    }
    return true;
}

} // namespace taskwire::tools
