#pragma once

#include <cstddef>
#include <string_view>

namespace taskwire::detail {

/// At most `size` bytes of a text, without a part of a UTF-8 character.
inline std::string_view cut_at_character(std::string_view text, std::size_t size) {
    while (size > 0 && size < text.size() && (static_cast<unsigned char>(text[size]) >> 6U) == 2)
        --size;
    return text.substr(0, size);
}

} // namespace taskwire::detail
