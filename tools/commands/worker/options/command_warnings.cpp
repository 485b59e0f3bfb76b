#include <commands/worker/options/command_warnings.hpp>

#include <commands/worker/options/shell_syntax.hpp>
#include <commands/worker/runners/substitution.hpp>
#include <commands/worker/runners/task_fields.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <sstream>

namespace taskwire::tools::worker {

namespace {

std::string injection_warning(const worker_options& options) {
    const std::string& placeholder = options.body_placeholder;
    if (placeholder.empty() ||
        shell_line_in(options.command).find(placeholder) == std::string::npos)
        return {};
    return fmt::format(R"('{0}' is part of a shell line, so a task can inject code there; )"
                       R"(write sh -c 'LINE' sh {0} and use "$1")",
                       placeholder);
}

/// Asks /bin/sh itself, because bash and some builds of BusyBox know `&>`.
bool sh_lacks_combined_redirect() {
    // NOLINTNEXTLINE(cert-env33-c): the line is fixed, and the shell is what it tests
    std::FILE* const output = ::popen("echo &>/dev/null; wait", "re");
    if (output == nullptr)
        return false;
    const bool has_printed = std::fgetc(output) != EOF;
    ::pclose(output);
    return has_printed;
}

std::string redirect_warning(const std::vector<std::string>& command) {
    if (command.front() != "/bin/sh" && command.front() != "sh")
        return {};
    const std::string syntax = shell_syntax_of(shell_line_in(command));
    std::size_t position = syntax.find("&>");
    while (position != std::string::npos && syntax[position - 1] == '&') // as in `a &&>file`
        position = syntax.find("&>", position + 1);
    if (position == std::string::npos || !sh_lacks_combined_redirect())
        return {};
    return "/bin/sh does not know '&>' and runs the command before it in the background, so a task "
           "succeeds even if that command fails; write >FILE 2>&1";
}

bool passes_body_or_field(const worker_options& options) {
    const std::string& placeholder = options.body_placeholder;
    const auto takes_body = [&](const std::string& argument) {
        return (!placeholder.empty() && argument.find(placeholder) != std::string::npos) ||
               (options.reads_fields && (!find_field_placeholders(argument).empty() ||
                                         !find_required_variables(argument).empty()));
    };
    return wants_file(options.command, placeholder) ||
           std::ranges::any_of(options.command, takes_body);
}

/// ffmpeg reads keystrokes from stdin, unless stdin is one of its inputs.
bool ffmpeg_reads_keys(std::vector<std::string> words) {
    const std::string line = shell_line_in(words);
    if (shell_syntax_of(line).find('<') != std::string::npos)
        return false;
    std::istringstream line_words(line);
    for (std::string word; line_words >> word;)
        words.push_back(word);
    words.erase(words.begin(), std::ranges::find_if(words, [](const std::string& word) {
                    return word == "ffmpeg" || word.ends_with("/ffmpeg");
                }));
    const auto names_stdin = [](const std::string& option, const std::string& input) {
        return option == "-i" &&
               (input == "-" || input == "/dev/stdin" || input.starts_with("pipe:"));
    };
    return std::ranges::count(words, "-i") > 0 && std::ranges::count(words, "-nostdin") == 0 &&
           std::ranges::adjacent_find(words, names_stdin) == words.end();
}

std::string ffmpeg_warning(const worker_options& options) {
    if (options.has_no_stdin || !passes_body_or_field(options) ||
        !ffmpeg_reads_keys(options.command))
        return {};
    return "the body is also on stdin, where ffmpeg reads it as keystrokes and can stop early with "
           "status 0; give the worker --no-stdin, or ffmpeg -nostdin";
}

} // namespace

std::string shell_line_in(const std::vector<std::string>& command) {
    static constexpr std::array<std::string_view, 6> shells{"sh",   "ash", "bash",
                                                            "dash", "ksh", "zsh"};
    const auto shell = std::ranges::find_if(command, [](std::string_view word) {
        return std::ranges::count(shells, word.substr(word.rfind('/') + 1)) > 0;
    });
    const auto option = std::find_if(shell, command.end(), [](std::string_view word) {
        return word.starts_with('-') && !word.starts_with("--") &&
               word.find('c') != std::string_view::npos;
    });
    const auto line = std::find_if(option, command.end(),
                                   [](std::string_view word) { return !word.starts_with('-'); });
    return line == command.end() ? "" : *line;
}

std::vector<std::string> command_warnings(const worker_options& options) {
    if (!options.runs_commands())
        return {};
    std::vector<std::string> warnings{injection_warning(options), redirect_warning(options.command),
                                      ffmpeg_warning(options)};
    std::erase(warnings, "");
    return warnings;
}

} // namespace taskwire::tools::worker
