#pragma once

#include <common/console/redrawn_line.hpp>

#include <functional>
#include <set>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// The printer of messages for the user on stderr, `taskwire producer: …`, above the redrawn line.
/// *Lifetimes*: the line is borrowed.
/// *Thread safety*: none.
class reporter {
  public:
    /// Makes a whole line for programs. Levels are error, warning, info and debug.
    using formatter = redrawn_line::formatter;

    /// `verbosity`: -1 errors only, 0 as usual, 1 and 2 more.
    reporter(std::string tool, redrawn_line& line, int verbosity, bool color,
             formatter format = nullptr)
        : tool_(std::move(tool)),
          line_(line),
          verbosity_(verbosity),
          color_(color),
          format_(format) {
        line.format_with(format);
    }

    /// What went wrong and, indented below, what to do about it; `remedy` may be empty.
    void error(std::string_view problem, std::string_view remedy = {});
    void warning(std::string_view text);
    void warning_once(std::string_view text); // what may happen with every task
    void info(std::string_view text);         // not with -q
    void detail(std::string_view text);       // with -v
    void trace(std::string_view text);        // with -vv

    /// Prints a warning even with -q, because data may be skipped or misread.
    void important_warning(std::string_view text) { say("warning", text); }

    /// Prints only the first warning of a `topic`, for texts that vary from task to task.
    void warning_once(std::string_view topic, std::string_view text);

    /// Prints a line without the tool's name: the summary. Not with -q unless `important`.
    void plain(std::string_view text, bool important = false);

    const std::string& tool() const { return tool_; }
    int verbosity() const { return verbosity_; }
    redrawn_line& line() { return line_; }

  private:
    void say(std::string_view level, std::string_view message, std::string_view remedy = {});

    std::string tool_;
    redrawn_line& line_;
    int verbosity_;
    bool color_;
    formatter format_;
    std::set<std::string, std::less<>> said_once_;
};

} // namespace taskwire::tools
