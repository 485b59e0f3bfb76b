#include <common/cli/text_file.hpp>

#include <common/cli/usage_error.hpp>
#include <common/console/password_mask.hpp>
#include <common/encoding/text.hpp>
#include <common/io/descriptor.hpp>

#include <filesystem>
#include <format>
#include <map>

namespace taskwire::tools {

namespace {

/// Converts the line ends of Windows (\r\n) and of old systems (\r) to \n.
std::string with_plain_line_ends(std::string_view text) {
    std::string result;
    for (std::size_t at = 0; at < text.size(); ++at)
        if (text[at] != '\r')
            result += text[at];
        else if (!text.substr(at + 1).starts_with('\n'))
            result += '\n';
    return result;
}

} // namespace

std::string read_text_file(const char* option, const std::string& path, std::size_t size_max) {
    std::string content;
    if (const std::error_code fault = read_file(path, size_max, content))
        throw usage_error(std::format("{}: cannot read {}: {}", option, path, fault.message()),
                          exit_code::no_input);
    if (has_utf16_mark(content) || content.contains('\0'))
        throw usage_error(std::format(
            "{}: {} is in UTF-16 or contains a NUL byte; save it as UTF-8", option, path));
    if (content.starts_with(utf8_mark))
        content.erase(0, utf8_mark.size());
    remember_passwords(content);
    return with_plain_line_ends(content);
}

std::string read_if_pipe(const char* option, const std::string& path) {
    static std::map<std::string, std::string> contents; // by path
    std::error_code ignored;
    if (!std::filesystem::is_fifo(path, ignored))
        return {};
    std::string& content = contents[path];
    if (content.empty())
        content = read_text_file(option, path);
    if (content.empty())
        throw usage_error(std::format("{}: {} is empty", option, path), exit_code::no_input);
    return content;
}

} // namespace taskwire::tools
