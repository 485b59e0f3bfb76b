#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace taskwire::tools::failed {

/// True if `text` occurs in `error` as `taskwire failed` prints it, in the list or in the summary.
bool is_printed_as(std::string_view error, std::string_view text);

/// Counts failed tasks by their errors, in bounded memory. Errors that differ only in numbers,
/// paths, addresses or quoted words count as one cause.
class error_summary {
  public:
    void add(std::string_view error);
    /// Returns a table of the most frequent causes, cut to `width_max` columns (0 means no limit).
    std::string render(std::size_t width_max) const;

  private:
    struct cause {
        std::uint64_t count = 0;
        std::string text; // the error, or its pattern if the errors of this cause differ
    };

    std::map<std::string, cause> causes_; // by pattern
    std::uint64_t count_ = 0;
};

} // namespace taskwire::tools::failed
