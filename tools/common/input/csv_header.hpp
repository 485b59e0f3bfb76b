#pragma once

#include <span>
#include <string>
#include <vector>

namespace taskwire::tools {

enum class header_match { none, same_order, other_order };

/// Recognises a header that is repeated further down in a file, as in the output of `cat *.csv`.
/// Spaces around a name, and empty cells at the end of a row, are ignored.
class csv_header {
  public:
    csv_header() = default;
    explicit csv_header(std::span<const std::string> cells);

    header_match compare(std::span<const std::string> cells) const;

    /// True if all names are numbers, as in `0,1`. A data row can equal such a header by chance.
    bool has_only_numbers() const;

  private:
    std::vector<std::string> names_;
    std::vector<std::string> sorted_names_; // without empty names
};

} // namespace taskwire::tools
