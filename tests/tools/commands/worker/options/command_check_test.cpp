#include "tools/support/temporary_folder.hpp"

#include <commands/worker/options/command_check.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools::worker {

TEST_SUITE("the check of a command") {
    TEST_CASE("what exec would refuse is refused") {
        test::temporary_folder folder;
        CHECK(check_executable({"/no/such/program"}, {}) == "No such file or directory");
        CHECK(check_executable({"no-such-program"}, {}) == "No such file or directory");
        CHECK(check_executable({folder.path()}, {}) == "Permission denied");
        CHECK(check_executable({folder.file("text", "true\n", 0644)}, {}) == "Permission denied");
        CHECK(check_executable({folder.file("dos", "#!/bin/sh\r\n", 0755)}, {}) ==
              "its interpreter '/bin/sh\\r': No such file or directory");
    }

    TEST_CASE("binaries and scripts pass, also without a #! line") {
        test::temporary_folder folder;
        CHECK(check_executable({"sh"}, {}).empty());
        CHECK(check_executable({folder.file("a", "#! /bin/sh -e\n", 0755)}, {}).empty());
        CHECK(check_executable({folder.file("b", "# a comment\n", 0755)}, {}).empty());
    }

    TEST_CASE("every folder of the PATH is tried") {
        test::temporary_folder folder;
        folder.file("sh", "", 0644);
        const std::string path = "PATH=" + folder.path();
        CHECK(check_executable({"sh"}, {path + ":/bin"}).empty());
        CHECK(check_executable({"sh"}, {path + ":/no/such"}) == "Permission denied");
    }
}

} // namespace taskwire::tools::worker
