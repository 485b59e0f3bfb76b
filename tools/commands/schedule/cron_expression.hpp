#pragma once

#include <commands/schedule/recurrence.hpp>

#include <string>
#include <string_view>

/// The syntax of WHEN: five cron fields, a nickname such as `@daily`, or `@every TIME`.
namespace taskwire::tools::schedule {

/// Parses the expression at the start of `text`, and removes it from `text`.
/// *Errors*: throws usage_error, which names the field.
recurrence take_recurrence(std::string_view& text, const zone& local);

/// Quartz counts Sunday as 1, where cron counts Monday. If `expression` has Quartz's `?` and a day
/// of week as a number, this returns why it is refused, with both corrections; otherwise "".
/// `expression` must be valid, with single spaces between its fields.
std::string check_weekday_numbers(const std::string& expression);

/// True if `word` looks like a further part of `expression`, as does the last word of `@every 5
/// minutes`, `@every 1h 30m` and `0 0 12 * * mon`.
bool may_continue(std::string_view expression, const std::string& word);

/// True for a day of week such as `mon#1` or `5L`.
bool is_nth_weekday(std::string_view word);

} // namespace taskwire::tools::schedule
