#include <common/units/time_zone.hpp>

#include <strings.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string_view>

namespace taskwire::tools {

namespace {

constexpr std::string_view system_zone = "/etc/localtime";

/// These names mean UTC, with or without `Etc/`. A missing zone file is harmless for them, because
/// the C library falls back to UTC.
constexpr std::array<std::string_view, 5> utc_names{"UTC", "UCT", "GMT", "Universal", "Zulu"};

/// Source: RFC 8536, section 3.1.
bool is_zone_file(const std::filesystem::path& path) {
    std::FILE* const file = std::fopen(path.c_str(), "re");
    if (file == nullptr)
        return false;
    std::array<char, 4> magic{};
    const std::size_t size = std::fread(magic.data(), 1, magic.size(), file);
    std::fclose(file);
    return std::string_view(magic.data(), size) == "TZif";
}

/// Returns the path of a zone's file. An absolute `name` is returned unchanged.
std::filesystem::path path_of_zone(const std::filesystem::path& name) {
    const char* const folder = std::getenv("TZDIR");
    return (folder != nullptr && *folder != '\0' ? folder : "/usr/share/zoneinfo") / name;
}

/// True if `text` starts like a POSIX TZ rule, which needs no zone file: CET-1CEST, <+03>-3.
bool is_zone_rule(std::string_view text) {
    const std::size_t name_size =
        text.starts_with('<')
            ? text.find('>') + 1
            : text.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz");
    if (name_size < 3 || name_size >= text.size())
        return false;
    text.remove_prefix(name_size);
    text.remove_prefix(text.starts_with('+') || text.starts_with('-') ? 1 : 0);
    return text.find_first_of("0123456789") == 0;
}

bool is_same_zone_name(std::string_view left, std::string_view right) {
    return left.size() == right.size() &&
           ::strncasecmp(left.data(), right.data(), left.size()) == 0;
}

/// Returns the entry of a zoneinfo folder that equals `name` in any letter case, or "".
std::string find_in_zone_folder(const std::filesystem::path& folder, std::string_view name) {
    std::error_code unreadable;
    for (const auto& file : std::filesystem::directory_iterator(path_of_zone(folder), unreadable))
        if (is_same_zone_name(file.path().filename().native(), name))
            return file.path().filename();
    return {};
}

} // namespace

std::string find_time_zone(std::string_view name) {
    if (is_same_zone_name(name, "UTC") || is_same_zone_name(name, "Etc/UTC"))
        return "UTC";
    std::filesystem::path found;
    for (const auto& part : std::filesystem::path(name)) {
        const std::string spelling = find_in_zone_folder(found, part.native());
        if (spelling.empty())
            return {};
        found /= spelling;
    }
    return is_zone_file(path_of_zone(found)) ? found.string() : "";
}

std::string missing_time_zone() {
    const char* const variable = std::getenv("TZ");
    std::string_view name = variable != nullptr ? variable : system_zone;
    name.remove_prefix(name.starts_with(':') ? 1 : 0);
    if (is_zone_rule(name) || is_zone_file(path_of_zone(name)))
        return {};
    // If /etc/localtime is a broken link, its target names the missing zone. A system without
    // /etc/localtime runs on UTC.
    std::error_code not_a_link;
    const std::string zone = name == system_zone
                                 ? std::filesystem::read_symlink(name, not_a_link).string()
                                 : std::string(name);
    const std::string_view last_part = std::string_view(zone).substr(zone.rfind('/') + 1);
    return std::ranges::count(utc_names, last_part) > 0 ? "" : zone;
}

} // namespace taskwire::tools
