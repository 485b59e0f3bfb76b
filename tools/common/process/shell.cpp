#include <common/process/shell.hpp>

#include <common/process/child.hpp>
#include <common/process/environment.hpp>

#include <asio/io_context.hpp>

#include <unistd.h>

#include <algorithm>
#include <array>
#include <sstream>
#include <string_view>
#include <utility>

namespace taskwire::tools {

namespace {

/// A shortage of resources says nothing about the shell, so it does not count.
bool is_unusable_shell(std::vector<std::string> argv) {
    argv.emplace_back();
    asio::io_context context(1);
    child_result result;
    const child probe =
        child::start(context.get_executor(),
                     {.argv = std::move(argv), .environment = child_environment(environ, {})},
                     [&result](const child_result& end) { result = end; });
    context.run();
    return result.how == ending::could_not_execute ? is_program_missing(result.error)
                                                   : result.exit_code != 0;
}

bool names_shell(std::string_view word) {
    static constexpr std::array<std::string_view, 7> shells{"sh",  "ash",  "bash", "dash",
                                                            "ksh", "mksh", "zsh"};
    return std::ranges::count(shells, word.substr(word.rfind('/') + 1)) > 0;
}

/// The words of a line, with `|` and `<` as words of their own, and without those that do not
/// change what `while read` reads. Quotes are not interpreted.
std::vector<std::string> split_words(std::string line) {
    for (std::size_t position = 0; (position = line.find("||", position)) != std::string::npos;)
        line.replace(position, 2, ";");
    std::string spaced;
    for (const char next : line)
        if (next == '|' || next == '<')
            spaced += {' ', next, ' '};
        else
            spaced += next == ';' || next == '(' || next == '&' ? ' ' : next;
    std::istringstream stream(spaced);
    std::vector<std::string> words;
    for (std::string word; stream >> word;)
        if (!word.starts_with("IFS=") && word != "-r")
            words.push_back(word);
    return words;
}

} // namespace

std::vector<std::vector<std::string>> shell_candidates(bool stops_at_failure) {
    std::vector<std::vector<std::string>> candidates;
    // These options make bash behave as /bin/sh does: it reads neither ~/.bashrc under sshd nor
    // $BASH_ENV (-p), expands no braces, decodes escapes in echo, and passes errexit on to $(…).
    for (const char* const bash : {"/bin/bash", "bash"})
        candidates.push_back(
            {bash, "--norc", "-p", "+B", "-O", "xpg_echo", "-O", "inherit_errexit"});
    candidates.push_back({"/bin/sh"});
    for (std::vector<std::string>& argv : candidates) {
        if (stops_at_failure)
            argv.insert(argv.end(), {"-e", "-o", "pipefail"});
        argv.emplace_back("-c");
    }
    return candidates;
}

std::vector<std::string> choose_shell(const std::vector<std::vector<std::string>>& candidates) {
    const auto shell = std::ranges::find_if_not(candidates, is_unusable_shell);
    return shell == candidates.end() ? std::vector<std::string>{} : *shell;
}

std::vector<std::size_t> find_shell_lines(const std::vector<std::string>& argv) {
    std::vector<std::size_t> lines;
    for (std::size_t shell = 0; shell < argv.size(); ++shell) {
        if (!names_shell(argv[shell]))
            continue;
        bool takes_line = false;
        std::size_t operand = shell + 1;
        while (operand < argv.size() && argv[operand].find_first_of("-+") == 0) {
            const std::string& option = argv[operand++];
            if (option.starts_with("--")) {
                operand += option == "--rcfile" || option == "--init-file" ? 1U : 0U;
            } else {
                takes_line = takes_line || option.contains('c');
                operand += option.find_first_of("oO") != std::string::npos ? 1U : 0U;
            }
        }
        if (takes_line && operand < argv.size()) {
            lines.push_back(operand);
            shell = operand + 1; // the line's $0 is often `sh`, too
        }
    }
    return lines;
}

bool has_read_loop(const std::vector<std::string>& argv) {
    const std::vector<std::size_t> lines = find_shell_lines(argv);
    const std::vector<std::string> words = split_words(lines.empty() ? "" : argv[lines.front()]);
    constexpr std::array redirection{"done", "<"};
    constexpr std::array loop_start{"while", "read"};
    const auto loop = std::ranges::search(words, loop_start);
    if (loop.end() == words.end() || !std::ranges::search(words, redirection).empty())
        return false;
    const auto is_pipe = [](const std::string& before, const std::string& word) {
        return word == "|" && before != "cat";
    };
    // An option such as -d can make `read` take something other than a line.
    return !loop.end()->starts_with('-') &&
           std::adjacent_find(words.begin(), loop.begin(), is_pipe) == loop.begin();
}

} // namespace taskwire::tools
