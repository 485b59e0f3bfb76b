#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

enum class code_kind {
    shell_line,  // the LINE of `sh -c LINE`
    one_liner,   // of another interpreter
    remote_word, // ssh joins these into one line for the remote shell
};

/// A word of a command that a program runs as code.
struct inline_code {
    std::string program;
    code_kind kind = code_kind::one_liner;
    std::size_t position = 0; // the number of words, if the program reads its code from stdin
};

/// Knows the shells, the common interpreters, awk and ssh. Any word can name one, because programs
/// such as `sudo` and `stdbuf` run the rest of their arguments.
std::vector<inline_code> find_inline_code(std::span<const std::string> words);

/// The position of each LINE of `sh -c LINE`.
std::vector<std::size_t> find_shell_lines(std::span<const std::string> words);

} // namespace taskwire::tools::worker
