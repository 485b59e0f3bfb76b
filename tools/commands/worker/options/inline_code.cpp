#include <commands/worker/options/inline_code.hpp>

#include <commands/worker/runners/substitution.hpp>

#include <algorithm>
#include <array>
#include <string_view>

namespace taskwire::tools::worker {

namespace {

enum class code_place { option_value, first_operand, later_operands };

struct interpreter {
    std::string_view name;
    code_place place;
    std::string_view value_options;     // the letters of the options that take a value
    std::string_view code_options = {}; // those whose value is code
};

constexpr std::array interpreters{
    interpreter{"perl", code_place::option_value, "eEIM", "eE"},
    interpreter{"ruby", code_place::option_value, "eCEIr", "e"},
    interpreter{"node", code_place::option_value, "epr", "ep"},
    interpreter{"php", code_place::option_value, "cdr", "r"},
    interpreter{"python", code_place::option_value, "cWX", "c"},
    interpreter{"python3", code_place::option_value, "cWX", "c"},
    interpreter{"awk", code_place::first_operand, "fFv"},
    interpreter{"gawk", code_place::first_operand, "fFiv"},
    interpreter{"mawk", code_place::first_operand, "fFvW"},
    interpreter{"ssh", code_place::later_operands, "BbcDEeFIiJLlmOoPpQRSWw"}};

/// The letter of the option that takes the next argument as its value, as the `e` of `-lane` does;
/// NUL if there is none.
char option_with_value(std::string_view word, const interpreter& program) {
    const bool is_open =
        !word.starts_with("--") && word.find_first_of(program.value_options) == word.size() - 1;
    return is_open ? word.back() : '\0';
}

std::vector<std::size_t> find_positions(const std::vector<std::string>& argv, std::size_t start,
                                        const interpreter& program) {
    std::vector<std::size_t> positions;
    bool has_program_file = false;
    std::size_t next = start + 1;
    const auto skip_options = [&] {
        while (next < argv.size() && argv[next].starts_with('-')) {
            has_program_file = has_program_file || argv[next].starts_with("-f");
            const char letter = option_with_value(argv[next++], program);
            if (letter == '\0' || next == argv.size())
                continue;
            if (program.code_options.contains(letter))
                positions.push_back(next);
            ++next;
        }
    };
    skip_options();
    if (program.place == code_place::first_operand && !has_program_file && next < argv.size())
        positions.push_back(next);
    if (program.place == code_place::later_operands) {
        ++next; // the destination, which more options can follow
        skip_options();
        while (next < argv.size())
            positions.push_back(next++);
    }
    return positions;
}

} // namespace

inline_code find_inline_code(const std::vector<std::string>& argv) {
    const std::size_t end = names_wrapper(argv.front()) ? argv.size() : 1;
    for (std::size_t start = 0; start < end; ++start) {
        const std::string name = argv[start].substr(argv[start].rfind('/') + 1);
        const auto* const program = std::ranges::find(interpreters, name, &interpreter::name);
        const bool is_transport = start > 0 && argv[start - 1] == "-e"; // as in rsync -e ssh
        if (program != interpreters.end() && !is_transport)
            return {name, find_positions(argv, start, *program),
                    program->place == code_place::later_operands};
    }
    return {};
}

} // namespace taskwire::tools::worker
