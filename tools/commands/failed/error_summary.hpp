#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace taskwire::tools::failed {

/// True if `text` is a part of this error as the list or the summary prints it.
bool is_printed_as(std::string_view error, std::string_view text);

/// Counts failed tasks by their errors, in bounded memory. Errors that differ only in numbers,
/// paths, addresses or quoted words count as one cause.
class error_summary {
  public:
    void add(std::string_view error);
    /// A table of the most frequent causes, cut to `width_max` columns unless that is 0.
    std::string render(std::size_t width_max) const;

  private:
    struct cause {
        std::uint64_t count = 0;
        std::string text; // the error while all are equal; else their pattern
    };

    std::map<std::string, cause> causes_; // by pattern
    std::uint64_t count_ = 0;
};

} // namespace taskwire::tools::failed
