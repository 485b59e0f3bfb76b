#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools::schedule {

using instant = std::chrono::sys_seconds;

/// The time by this machine's clock.
instant current_time();

/// Formats the time like 2027-03-28T01:00:00Z.
std::string format_utc(instant time);

/// A zone of the tz database; UTC by default, which needs no database.
/// *Thread safety*: none. The C library has one zone at a time, which it takes from $TZ. Call
/// select() before any thread starts, so that later calls only replace the value of $TZ and never
/// have to add the variable to the environment.
class zone {
  public:
    /// Finds a zone by its name, ignoring letter case.
    /// *Errors*: throws usage_error if the zone is not installed.
    static zone named(std::string_view name);

    const std::string& name() const { return name_; }
    /// Makes this the local time of the process.
    void select() const;
    /// Makes all zones read their rules from the database again.
    static void forget_rules();

    /// Local time minus UTC.
    std::chrono::seconds offset_at(instant time) const;
    /// The first change of the UTC offset in (after, until], such as the start of summer time.
    std::optional<instant> first_change(instant after, instant until) const;
    /// Formats the time like "2027-03-28T03:00:00+02:00 Sun".
    std::string format(instant time) const;

  private:
    std::string name_ = "UTC";
};

} // namespace taskwire::tools::schedule
