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
    std::shared_ptr<const regex_t> regex; // null if the text is matched only as pasted text

    bool matches(const std::string& error) const;
};

/// The conditions on a task's failure; a task must meet all of them.
struct selection {
    std::optional<error_pattern> error = {};
    std::optional<int> exit_status = {};
    std::optional<std::chrono::seconds> older_than = {}; // measured from the task's failure

    bool takes(const failed_task& task, std::uint64_t now_s) const;
    bool is_everything() const { return !error && !exit_status && !older_than; }
};

/// Parses a regular expression as grep -E does.
/// *Errors*: returns an error message.
std::expected<error_pattern, std::string> parse_pattern(const std::string& text);

/// Finds the tasks that the user has named, either by a whole id or by a part of one. A part is a
/// prefix of at least `beginning_size_min` characters, or the tag that the worker prints before the
/// task's output. A part must match exactly one id, which is known only after all tasks have been
/// checked.
class id_finder {
  public:
    /// A shorter prefix could be meant as something else, such as a row number in a list.
    static constexpr std::size_t beginning_size_min = 4;

    enum class match { none, whole, part };

    explicit id_finder(const std::vector<std::string>& names);

    /// Checks the id of the next task. If the result is `part`, the caller holds the task, and asks
    /// is_meant() once all tasks have been checked.
    match look(const std::string& id);

    /// True if one of the given parts matches this id and no other.
    bool is_meant(const std::string& id) const;

    /// The names that match no task, and the names that match several ids.
    std::vector<std::string> missing() const;
    std::vector<std::string> ambiguous() const;

  private:
    enum class found { nothing, whole, one_part, many_parts };
    struct name {
        std::string text;
        found what = found::nothing;
        std::string id = {}; // the first id that `text` has matched as a part
    };

    bool look_at_part(std::string_view part, const std::string& id);
    std::vector<std::string> names_that(found what) const;

    std::vector<name> names_;
    /// The index of each name in names_. The keys are views into names_.
    std::unordered_map<std::string_view, std::size_t> places_;
    std::vector<std::size_t> sizes_; // the distinct lengths of the names that may be prefixes
};

/// Marks an id that is shown shortened. The user may paste the id together with this mark.
inline constexpr std::string_view cut_mark = "…";

/// The shortest prefix length at which all these ids differ, but at least 8. Ids that are equal are
/// ignored.
std::size_t distinct_size(std::vector<std::string_view> ids);

/// Computes distinct_size() for a list that shows only some of the tasks. A shortened id must also
/// differ from the ids of the tasks that are left out.
class id_abbreviation {
  public:
    /// `is_complete` is true once the list takes no more tasks. Such later ids are only compared
    /// with the listed ids, and are not stored.
    void add(const std::string& id, bool is_complete);
    /// Call it if some tasks were not read. Ids are then not shortened, because an unknown id could
    /// share any prefix with a listed id.
    void allow_for_unknown_ids() { size_ = std::numeric_limits<std::uint8_t>::max(); }
    std::size_t size() const { return size_; }

  private:
    std::set<std::string> ids_;
    std::size_t size_ = 0;
};

} // namespace taskwire::tools::failed
