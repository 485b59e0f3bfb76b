#include <common/console/reporter.hpp>

#include <common/console/journal.hpp>
#include <common/console/password_mask.hpp>

#include <taskwire/printable.hpp>

namespace taskwire::tools {

namespace {

constexpr std::string_view red = "\x1b[1;31m";
constexpr std::string_view yellow = "\x1b[33m";
constexpr std::string_view uncolored = "";
constexpr std::string_view reset = "\x1b[0m";

} // namespace

void reporter::error(std::string_view problem, std::string_view remedy) {
    say("error", problem, remedy);
}

void reporter::warning(std::string_view text) {
    if (verbosity_ >= 0)
        say("warning", text);
}

void reporter::warning_once(std::string_view text) {
    warning_once(text, text);
}

void reporter::warning_once(std::string_view topic, std::string_view text) {
    if (said_once_.emplace(topic).second)
        warning(text);
}

void reporter::info(std::string_view text) {
    if (verbosity_ >= 0)
        say("info", text);
}

void reporter::detail(std::string_view text) {
    if (verbosity_ >= 1)
        say("debug", text);
}

void reporter::trace(std::string_view text) {
    if (verbosity_ >= 2)
        say("debug", text);
}

void reporter::plain(std::string_view text, bool important) {
    if (verbosity_ < 0 && !important)
        return;
    const std::string masked = mask_passwords(text);
    line_.print(format_ != nullptr ? format_("info", masked, {}) : printable(masked) + "\n");
}

void reporter::say(std::string_view level, std::string_view message, std::string_view remedy) {
    const std::string text = mask_passwords(message);
    const std::string more = mask_passwords(remedy);
    if (format_ != nullptr)
        return line_.print(with_journal_priority(level, format_(level, text, more)));
    const std::string_view color = level == "error" ? red : level == "warning" ? yellow : uncolored;
    std::string out = tool_ + ": " + printable(text);
    if (color_ && !color.empty())
        out = std::string(color) + tool_ + ":" + std::string(reset) + " " + printable(text);
    out += "\n";
    if (!more.empty())
        out += "  " + printable(more) + "\n";
    line_.print(with_journal_priority(level, std::move(out)));
}

} // namespace taskwire::tools
