#pragma once

#include <commands/failed/failed_task.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <limits>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include <regex.h>

namespace taskwire::tools::failed {

/// Matches a part of an error, as a regular expression or as text that was pasted from our output.
struct error_pattern {
    std::string text;
    std::shared_ptr<const regex_t> regex; // null if the text is not a valid one

    bool matches(const std::string& error) const;
};

/// The conditions on a task's failure; a task must meet all of them.
struct selection {
    std::optional<error_pattern> error = {};
    std::optional<int> exit_status = {};
    std::optional<std::chrono::seconds> older_than = {}; // since it failed

    bool takes(const failed_task& task, std::uint64_t now_s) const;
    bool is_everything() const { return !error && !exit_status && !older_than; }
};

/// Parses a regular expression as grep -E does. Errors: returns what is wrong.
std::expected<error_pattern, std::string> parse_pattern(const std::string& text);

/// A search for the tasks that the user has named: by their ids, or by a part that fits one id
/// only. A part is a beginning that is long enough, or the tag of the task's output. Whether it
/// fits only one is known when all tasks were looked at.
class id_finder {
  public:
    /// A shorter beginning could be meant as something else, such as a number in a list.
    static constexpr std::size_t beginning_size_min = 4;

    enum class match { none, whole, part };

    explicit id_finder(const std::vector<std::string>& names);

    /// Looks at the next task. After `part`, keep it, and ask is_meant() at the end.
    match look(const std::string& id);

    /// True if a part fits this id and no other.
    bool is_meant(const std::string& id) const;

    /// The names that fit no task, and those that fit several ids.
    std::vector<std::string> missing() const;
    std::vector<std::string> ambiguous() const;

  private:
    enum class found { nothing, whole, one_part, many_parts };
    struct name {
        std::string text;
        found what = found::nothing;
        std::string id = {}; // of which it is a part
    };

    bool look_at_part(std::string_view part, const std::string& id);
    std::vector<std::string> names_that(found what) const;

    std::vector<name> names_;
    std::unordered_map<std::string_view, std::size_t> places_; // by text; views into names_
    std::vector<std::size_t> sizes_;                           // of the names, each once
};

/// Follows an id that is shown cut. It may be pasted with that id.
inline constexpr std::string_view cut_mark = "…";

/// The length at which the beginnings of all these ids differ, for a list that people read. It is
/// at least 8; equal ids do not count.
std::size_t distinct_size(std::vector<std::string_view> ids);

/// The same length for a list that leaves tasks out, whose ids must not be confused either.
class id_abbreviation {
  public:
    /// Once the list `is_complete`, ids are only compared, and take no memory.
    void add(const std::string& id, bool is_complete);
    /// Ids stay whole from now on, because one that was not added could begin like any other.
    void allow_for_unknown_ids() { size_ = std::numeric_limits<std::uint8_t>::max(); }
    std::size_t size() const { return size_; }

  private:
    std::set<std::string> ids_;
    std::size_t size_ = 0;
};

} // namespace taskwire::tools::failed
