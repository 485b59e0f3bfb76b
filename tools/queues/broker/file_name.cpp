#include <queues/broker/file_name.hpp>

#include <common/task_format/format.hpp>

#include <algorithm>
#include <format>

namespace taskwire::tools {

namespace {

/// File systems allow 255 bytes.
constexpr std::size_t whole_size_max = 200;

/// Not isalnum: it depends on the locale.
bool is_kept(char c, bool is_first) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           (!is_first && (c == '.' || c == '-'));
}

} // namespace

std::string file_name_of(std::string_view id) {
    std::string name;
    for (const char c : id) {
        name += is_kept(c, name.empty()) ? std::string(1, c)
                                         : std::format("%{:02X}", static_cast<unsigned char>(c));
    }
    if (name.size() <= whole_size_max)
        return name;
    // Longer than any whole name, so that the two kinds have none in common.
    const std::string digest = sha256_hex(id);
    return name.substr(0, whole_size_max - digest.size()) + "-" + digest;
}

std::string output_tag_of(std::string_view id) {
    const std::string name = file_name_of(id);
    return name.substr(name.size() - std::min(name.size(), output_tag_size_max));
}

} // namespace taskwire::tools
