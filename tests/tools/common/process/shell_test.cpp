#include <common/process/shell.hpp>

#include <doctest/doctest.h>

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
}

} // namespace taskwire::tools
