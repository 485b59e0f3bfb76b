#pragma once

#include <common/console/reporter.hpp>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// Limits repeated complaints about input rows: the first few of a kind are printed, and the rest
/// are counted. Complaints are of one kind if they differ only in their numbers and in a prefix
/// such as `line 7: `. With -v, all are printed. *Lifetimes*: the reporter is borrowed.
class repeat_filter {
  public:
    explicit repeat_filter(reporter& log) : log_(log) {}

    /// True if the caller should print `complaint`.
    bool admit(std::string_view complaint);
    /// Prints how many complaints of each kind were suppressed.
    void report_counts() const;

  private:
    struct repeats {
        std::uint64_t count = 0;
        std::string last;
    };

    reporter& log_;
    std::map<std::string, repeats> kinds_;
};

} // namespace taskwire::tools
