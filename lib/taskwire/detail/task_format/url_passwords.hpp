#pragma once

#include <string>
#include <string_view>

namespace taskwire::detail {

/// Replaces the password of each well-formed URL with ***, also as a parameter. The error of a
/// handler or a command can contain a URL that only it knows, such as that of its database.
inline std::string mask_url_passwords(std::string text) {
    constexpr std::string_view scheme_end = "://";
    for (std::size_t start = text.find(scheme_end); start != std::string::npos;
         start = text.find(scheme_end, start)) {
        start += scheme_end.size();
        std::string_view authority = std::string_view(text).substr(start);
        authority = authority.substr(0, authority.find_first_of("/?# \t\r\n\"<>"));
        const std::size_t colon = authority.find(':');
        const std::size_t login_size = authority.rfind('@');
        if (login_size != std::string_view::npos && colon < login_size)
            text.replace(start + colon + 1, login_size - colon - 1, "***");
    }
    for (const std::string_view parameter : {"?password=", "&password="})
        for (std::size_t start = text.find(parameter); start != std::string::npos;
             start = text.find(parameter, start)) {
            start += parameter.size();
            text.replace(start, text.find_first_of("& \t\r\n\"'<>", start) - start, "***");
        }
    return text;
}

} // namespace taskwire::detail
