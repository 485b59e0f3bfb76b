#include <commands/worker/command/inline_code.hpp>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace taskwire::tools::worker {

namespace {

enum class code_place { operand_after_c, option_value, first_operand, later_operands };

struct interpreter {
    std::string_view names; // each name has a blank before and after it
    code_place place;
    std::string_view value_options;     // the letters of the options that take a value
    std::string_view code_options = {}; // the letters of the options whose value is code
};

constexpr std::array interpreters{
    interpreter{" sh ash bash dash ksh mksh zsh ", code_place::operand_after_c, "oO"},
    interpreter{" perl ", code_place::option_value, "eEIM", "eE"},
    interpreter{" ruby ", code_place::option_value, "eCEIr", "e"},
    interpreter{" node nodejs ", code_place::option_value, "epr", "ep"},
    interpreter{" php ", code_place::option_value, "cdr", "r"},
    interpreter{" python ", code_place::option_value, "cmWX", "c"},
    interpreter{" awk gawk mawk ", code_place::first_operand, "efFivW", "e"},
    interpreter{" ssh ", code_place::later_operands, "BbcDEeFIiJLlmOoPpQRSWw"}};

/// Long options that take a value, each with the letter of a short option that is treated alike.
constexpr std::array<std::pair<std::string_view, char>, 9> long_options{{{"--assign", 'v'},
                                                                         {"--eval", 'e'},
                                                                         {"--field-separator", 'F'},
                                                                         {"--file", 'f'},
                                                                         {"--init-file", 'o'},
                                                                         {"--print", 'p'},
                                                                         {"--rcfile", 'o'},
                                                                         {"--run", 'r'},
                                                                         {"--source", 'e'}}};

/// `/usr/bin/python3.11` gives `python`.
std::string program_name(std::string_view word) {
    const std::string_view file = word.substr(word.rfind('/') + 1);
    const std::string_view name = file.substr(0, file.find_first_of("0123456789"));
    return std::string(name.substr(0, name.find_last_not_of('-') + 1));
}

/// The option within a word that takes a value, such as the `e` in perl's `-lane`.
struct value_option {
    char letter = '\0'; // NUL if there is none, or if it is an unknown long option
    bool takes_next_word = false;
};

value_option parse_option(std::string_view word, std::string_view next_word,
                          const interpreter& program) {
    if (word.starts_with("--")) {
        const auto* const known = std::ranges::find(long_options, word.substr(0, word.find('=')),
                                                    &std::pair<std::string_view, char>::first);
        if (known != long_options.end())
            return {known->second, !word.contains('=')};
        // Assume that an unknown long option takes the next word as its value. If that word were
        // taken for the script's name instead, the options after it would be missed.
        return {.takes_next_word = program.place == code_place::option_value && word != "--" &&
                                   !word.contains('=') && !next_word.starts_with('-')};
    }
    const std::size_t letter = word.find_first_of(program.value_options);
    if (letter == std::string_view::npos)
        return {};
    // A shell never takes an option's value from the same word. In node's `-pe`, the `e` is another
    // option, and not the value of `-p`.
    const bool has_value =
        program.place != code_place::operand_after_c &&
        word.find_first_not_of(program.code_options, letter + 1) != std::string_view::npos;
    return {word[letter], !has_value};
}

/// The options of one interpreter.
struct option_scan {
    std::size_t end = 0; // the position after them
    std::string letters = {};
    std::vector<std::size_t> code_positions = {};
    bool names_stdin = false;
};

option_scan scan_options(std::span<const std::string> words, std::size_t start,
                         const interpreter& program) {
    const bool is_shell = program.place == code_place::operand_after_c;
    option_scan scan{start};
    for (; scan.end < words.size() && words[scan.end].find_first_of(is_shell ? "-+" : "-") == 0;
         ++scan.end) {
        const std::string& word = words[scan.end];
        const bool is_last = scan.end + 1 == words.size();
        const value_option option = parse_option(word, is_last ? "" : words[scan.end + 1], program);
        scan.letters += is_shell && !word.starts_with("--") ? word : std::string{option.letter};
        scan.names_stdin |= is_shell ? scan.letters.contains('s') : word == "-";
        scan.end += option.takes_next_word && !is_last ? 1 : 0;
        if (program.code_options.contains(option.letter))
            scan.code_positions.push_back(scan.end);
    }
    return scan;
}

/// `start` is the position after the interpreter's name.
std::vector<std::size_t> find_code(std::span<const std::string> words, std::size_t start,
                                   const interpreter& program) {
    option_scan scan = scan_options(words, start, program);
    const bool has_operand = scan.end < words.size();
    switch (program.place) {
    case code_place::operand_after_c:
        if (scan.letters.contains('c'))
            return {scan.end};
        break;
    case code_place::option_value:
        break;
    case code_place::first_operand:
        if (has_operand && scan.letters.find_first_of("ef") == std::string::npos)
            return {scan.end};
        return scan.code_positions;
    case code_place::later_operands: // more options can follow the destination
        scan = scan_options(words, scan.end + (has_operand ? 1 : 0), program);
        for (std::size_t position = scan.end; position < words.size(); ++position)
            scan.code_positions.push_back(position);
        break;
    }
    const bool reads_stdin = scan.code_positions.empty() && !scan.letters.contains('m') &&
                             (scan.end == words.size() || scan.names_stdin);
    return reads_stdin ? std::vector{words.size()} : scan.code_positions;
}

} // namespace

std::vector<inline_code> find_inline_code(std::span<const std::string> words) {
    std::vector<inline_code> result;
    for (std::size_t start = 0; start < words.size(); ++start) {
        const std::string name = program_name(words[start]);
        const auto* const program = std::ranges::find_if(interpreters, [&](const auto& each) {
            return !name.contains(' ') && each.names.contains(' ' + name + ' ');
        });
        const bool is_transport = start > 0 && words[start - 1] == "-e"; // as in rsync -e ssh
        const bool is_shell_name = !result.empty() && result.back().position + 1 == start &&
                                   result.back().kind == code_kind::shell_line; // a line's $0
        if (program == interpreters.end() || is_transport || is_shell_name)
            continue;
        for (const std::size_t position : find_code(words, start + 1, *program)) {
            const bool is_argument = position < words.size();
            code_kind kind = code_kind::one_liner;
            if (is_argument && program->place == code_place::operand_after_c)
                kind = code_kind::shell_line;
            else if (is_argument && program->place == code_place::later_operands)
                kind = code_kind::remote_word;
            result.push_back({name, kind, position});
        }
    }
    return result;
}

std::vector<std::size_t> find_shell_lines(std::span<const std::string> words) {
    std::vector<std::size_t> lines;
    for (const inline_code& each : find_inline_code(words))
        if (each.kind == code_kind::shell_line)
            lines.push_back(each.position);
    return lines;
}

} // namespace taskwire::tools::worker
