#pragma once

#include <span>
#include <string>
#include <vector>

namespace taskwire::tools {

enum class header_match { none, same_order, other_order };

/// Recognises a header further down in a file, as `cat *.csv` leaves it. Spaces around a name, and
/// empty cells at the end of a row, make no difference.
class csv_header {
  public:
    csv_header() = default;
    explicit csv_header(std::span<const std::string> cells);

    header_match compare(std::span<const std::string> cells) const;

    /// True for names such as `0,1`, which a row can have by chance.
    bool has_only_numbers() const;

  private:
    std::vector<std::string> names_;
    std::vector<std::string> sorted_names_; // without empty ones
};

} // namespace taskwire::tools
