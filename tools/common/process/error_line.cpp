#include <common/process/error_line.hpp>

#include <common/console/password_mask.hpp>
#include <common/encoding/text.hpp>

#include <fnmatch.h>

#include <sstream>
#include <vector>

namespace taskwire::tools {

namespace {

/// Glob patterns for the last line that a runtime prints, and for the line with its error.
struct runtime_trailer {
    const char* trailer;
    const char* error;
};

constexpr runtime_trailer runtime_trailers[] = {
    {"  thrown in * on line [0-9]*", "*Fatal error: *Uncaught *"}, // PHP
    {"\tfrom *:in [`']*'", "[!\t]*:in [`']*': *"},                 // Ruby
    {"\t*.go:[0-9]*", "panic: *"},                                 // Go
    {"\t*.go:[0-9]*", "fatal error: *"},
};

bool fits_glob(const std::string& line, const char* pattern) {
    return ::fnmatch(pattern, line.c_str(), 0) == 0;
}

/// Node.js prints FILE:LINE, that line of source, a line that underlines it, and then the error.
/// Long source can push the first two out of the text; the error then starts the last paragraph.
std::string node_error_in(const std::vector<std::string>& lines) {
    std::string after_source;
    std::string paragraph_start;
    for (std::size_t index = 1; index + 2 < lines.size(); ++index) {
        const std::string& previous = lines[index - 1];
        if (previous.empty() && fits_glob(lines[index], "[! ]*"))
            paragraph_start = lines[index];
        if (index >= 3 && fits_glob(lines[index - 3], "[! ]*:*[0-9]") &&
            !lines[index - 3].contains(": ") &&
            previous.find_first_not_of(" \t^") == std::string::npos)
            after_source = lines[lines[index].empty() ? index + 1 : index];
    }
    return after_source.empty() ? paragraph_start : after_source;
}

} // namespace

std::string error_line(std::string_view text) {
    if (text.empty())
        return {};
    const std::string last = last_line(text);
    const auto split_lines = [text] {
        std::vector<std::string> lines;
        std::istringstream stream{std::string(text)};
        for (std::string line; std::getline(stream, line);)
            lines.push_back(last_line(line));
        return lines;
    };
    std::string reason;
    if (fits_glob(last, "Node.js v[0-9]*.*.*[0-9]"))
        reason = node_error_in(split_lines());
    for (const runtime_trailer& runtime : runtime_trailers)
        if (reason.empty() && fits_glob(last, runtime.trailer))
            for (const std::string& line : split_lines())
                if (fits_glob(line, runtime.error))
                    reason = line;
    return mask_passwords(reason.empty() ? last : reason);
}

} // namespace taskwire::tools
