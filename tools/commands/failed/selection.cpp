#include <commands/failed/selection.hpp>

#include <commands/failed/error_summary.hpp>
#include <queues/broker/file_name.hpp>

#include <algorithm>
#include <array>

namespace taskwire::tools::failed {

namespace {

constexpr std::size_t shown_id_size_min = 8;

} // namespace

bool error_pattern::matches(const std::string& error) const {
    return (regex && ::regexec(regex.get(), error.c_str(), 0, nullptr, 0) == 0) ||
           is_printed_as(error, text);
}

bool selection::takes(const failed_task& task, std::uint64_t now_s) const {
    if (error && !error->matches(task.error))
        return false;
    if (exit_status && task.exit_status != exit_status)
        return false;
    if (!older_than)
        return true;
    const bool has_time = task.failed_at_s != 0;
    return has_time && task.failed_at_s + static_cast<std::uint64_t>(older_than->count()) <= now_s;
}

std::expected<error_pattern, std::string> parse_pattern(const std::string& text) {
    // This comes from a shell command in a pasted error. An empty alternative would match all.
    if (text.contains("||"))
        return error_pattern{text, nullptr};
    const auto compiled = std::make_shared<regex_t>();
    const int fault = ::regcomp(compiled.get(), text.c_str(), REG_EXTENDED | REG_NOSUB);
    if (fault != 0 && !text.contains(' ')) { // a pasted error has several words
        std::array<char, 200> why{};
        ::regerror(fault, compiled.get(), why.data(), why.size());
        return std::unexpected("'" + text + "' is not a valid regular expression: " + why.data());
    }
    error_pattern pattern{text, nullptr};
    if (fault == 0)
        pattern.regex = {compiled.get(), [compiled](const regex_t*) { ::regfree(compiled.get()); }};
    return pattern;
}

id_finder::id_finder(const std::vector<std::string>& names) {
    names_.reserve(names.size()); // the views stay valid
    for (const std::string& each : names) {
        if (places_.contains(each))
            continue;
        names_.push_back({.text = each});
        places_.emplace(names_.back().text, names_.size() - 1);
        if (each.size() >= beginning_size_min)
            sizes_.push_back(each.size());
    }
    std::sort(sizes_.begin(), sizes_.end());
    sizes_.erase(std::unique(sizes_.begin(), sizes_.end()), sizes_.end());
}

id_finder::match id_finder::look(const std::string& id) {
    bool fits = look_at_part(output_tag_of(id), id);
    for (const std::size_t size : sizes_)
        if (size < id.size() && look_at_part(std::string_view(id).substr(0, size), id))
            fits = true;
    if (const auto place = places_.find(id); place != places_.end()) {
        names_[place->second].what = found::whole;
        return match::whole;
    }
    return fits ? match::part : match::none;
}

/// Returns true if `part` is a name that has fitted no other id so far.
bool id_finder::look_at_part(std::string_view part, const std::string& id) {
    const auto place = places_.find(part);
    if (place == places_.end())
        return false;
    name& given = names_[place->second];
    if (given.what == found::nothing) {
        given.what = found::one_part;
        given.id = id;
    } else if (given.what == found::one_part && given.id != id) {
        given.what = found::many_parts;
    }
    return given.what == found::one_part;
}

bool id_finder::is_meant(const std::string& id) const {
    return std::any_of(names_.begin(), names_.end(), [&id](const name& each) {
        return each.what == found::one_part && each.id == id;
    });
}

std::vector<std::string> id_finder::missing() const {
    return names_that(found::nothing);
}

std::vector<std::string> id_finder::ambiguous() const {
    return names_that(found::many_parts);
}

std::vector<std::string> id_finder::names_that(found what) const {
    std::vector<std::string> result;
    for (const name& each : names_)
        if (each.what == what)
            result.push_back(each.text);
    return result;
}

std::size_t distinct_size(std::vector<std::string_view> ids) {
    std::sort(ids.begin(), ids.end());
    std::size_t size = shown_id_size_min;
    for (std::size_t i = 1; i < ids.size(); ++i) {
        if (ids[i - 1] != ids[i]) {
            const auto [end, other] =
                std::mismatch(ids[i - 1].begin(), ids[i - 1].end(), ids[i].begin(), ids[i].end());
            size = std::max(size, static_cast<std::size_t>(end - ids[i - 1].begin()) + 1);
        }
    }
    return size;
}

void id_abbreviation::add(const std::string& id, bool is_complete) {
    const auto next = ids_.lower_bound(id);
    if (next != ids_.end())
        size_ = std::max(size_, distinct_size({id, *next}));
    if (next != ids_.begin())
        size_ = std::max(size_, distinct_size({id, *std::prev(next)}));
    if (!is_complete)
        ids_.insert(next, id);
}

} // namespace taskwire::tools::failed
