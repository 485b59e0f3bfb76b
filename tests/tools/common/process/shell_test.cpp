#include <common/process/shell.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <string>
#include <vector>

namespace taskwire::tools {

TEST_SUITE("shell") {
    using command_words = std::vector<std::string>;

    TEST_CASE("the first shell that exists and knows its options is chosen") {
        const command_words missing{"/nowhere/bash", "-c"};
        const command_words too_old{"/bin/sh", "-o", "no-such-option", "-c"};
        const command_words usable{"/bin/sh", "-e", "-c"};
        CHECK(choose_shell({missing, too_old, usable, {"/bin/sh", "-c"}}) == usable);
        CHECK(choose_shell({missing, too_old}).empty());
    }

    TEST_CASE("without bash, /bin/sh needs pipefail only for a line that stops at a failure") {
        CHECK(shell_candidates(true).back() ==
              command_words{"/bin/sh", "-e", "-o", "pipefail", "-c"});
        CHECK(shell_candidates(false).back() == command_words{"/bin/sh", "-c"});
    }

    TEST_CASE("a shell's line is its first operand, if -c is among its options") {
        using positions = std::vector<std::size_t>;
        CHECK(find_shell_lines({"sh", "-c", "a", "sh", "-c", "b"}) == positions{2});
        CHECK(find_shell_lines({"env", "/bin/bash", "--norc", "-lc", "--", "a"}) == positions{5});
        CHECK(find_shell_lines({"bash", "-eo", "pipefail", "+O", "x", "-c", "a"}) == positions{6});
        CHECK(find_shell_lines({"bash", "--rcfile", "x", "-c", "-e", "a"}) == positions{5});
        CHECK(find_shell_lines({"sh", "-c", "a", "sh", "zsh", "-c", "b"}) == positions{2, 6});
        CHECK(find_shell_lines({"sh", "script", "-c", "a"}).empty());
        CHECK(find_shell_lines({"sh", "-c"}).empty());
        CHECK(find_shell_lines({"ssh", "-c", "a"}).empty());
    }
}

} // namespace taskwire::tools
