#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

enum class code_kind {
    shell_line,  // the LINE of `sh -c LINE`
    one_liner,   // code for another interpreter, as in `perl -e CODE`
    remote_word, // a word that ssh joins with the others into a line for the remote shell
};

/// A word of a command that a program runs as code.
struct inline_code {
    std::string program;
    code_kind kind = code_kind::one_liner;
    /// The index of the word. It equals the number of words if the program reads its code from
    /// stdin.
    std::size_t position = 0;
};

/// Finds the code that `words` pass to a shell, a common interpreter, awk or ssh. Any word may be
/// the name of such a program, because programs such as `sudo` and `stdbuf` run the rest of their
/// arguments.
std::vector<inline_code> find_inline_code(std::span<const std::string> words);

/// The position of each LINE of `sh -c LINE`.
std::vector<std::size_t> find_shell_lines(std::span<const std::string> words);

} // namespace taskwire::tools::worker
