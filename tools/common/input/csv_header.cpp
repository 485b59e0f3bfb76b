#include <common/input/csv_header.hpp>

#include <common/encoding/text.hpp>

#include <algorithm>
#include <functional>
#include <string_view>

namespace taskwire::tools {

csv_header::csv_header(std::span<const std::string> cells) {
    for (const std::string& each : cells)
        names_.emplace_back(trimmed(each));
    while (!names_.empty() && names_.back().empty())
        names_.pop_back();
    sorted_names_ = names_;
    std::erase(sorted_names_, "");
    std::ranges::sort(sorted_names_);
}

header_match csv_header::compare(std::span<const std::string> cells) const {
    const auto is_known = [this](std::string_view cell) {
        const std::string_view name = trimmed(cell);
        return name.empty() || std::ranges::binary_search(sorted_names_, name, std::less{});
    };
    if (names_.empty() || !std::ranges::all_of(cells, is_known))
        return header_match::none;
    const csv_header other(cells);
    if (other.names_ == names_)
        return header_match::same_order;
    return sorted_names_.size() > 1 && other.sorted_names_ == sorted_names_
               ? header_match::other_order
               : header_match::none;
}

bool csv_header::has_only_numbers() const {
    return std::ranges::all_of(names_, [](const std::string& name) {
        return name.find_first_not_of("0123456789.-") == std::string::npos;
    });
}

} // namespace taskwire::tools
