#pragma once

#include <common/console/reporter.hpp>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// Lets the same complaint about many rows through a few times, and counts the rest. Complaints are
/// the same if they differ only in their numbers, and in the place before a colon. With -v, all
/// pass. *Lifetimes*: the reporter is borrowed.
class repeat_filter {
  public:
    explicit repeat_filter(reporter& log) : log_(log) {}

    /// True if the caller should print `complaint`.
    bool admit(std::string_view complaint);
    /// Prints how many of each kind were left out.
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
