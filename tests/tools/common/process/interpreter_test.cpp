#include "child_run.hpp"
#include "tools/support/temporary_folder.hpp"

#include <common/process/interpreter.hpp>

#include <doctest/doctest.h>

#include <fstream>
#include <iterator>

using namespace taskwire::tools;
using namespace taskwire::tools::test;

TEST_CASE("what a file needs to run") {
    temporary_folder folder;
    CHECK(interpreter_of(folder.file("a", "#! /bin/sh -e\necho", 0755)) == "/bin/sh");
    CHECK(interpreter_of(folder.file("b", "#!/bin/sh\r\necho", 0755)) == "/bin/sh\r");
    CHECK(interpreter_of(folder.file("c", "#!/bin/sh", 0755)) == "/bin/sh");
    CHECK(interpreter_of(folder.file("d", "echo", 0755)) == "");
    CHECK(interpreter_of(folder.file("e", "\177ELF", 0755)) == "");
    CHECK(interpreter_of(folder.path() + "/none") == "");
    CHECK(interpreter_of("/proc/self/exe").find("/ld-") != std::string::npos);
}

TEST_CASE("a missing interpreter is not a missing command") {
    temporary_folder folder;
    const auto reason = [](const std::string& path) {
        return explain_exec(run(command({path})).result);
    };
    CHECK(reason(folder.file("windows", "#!/bin/sh\r\n", 0755)) ==
          "its interpreter '/bin/sh\\r': No such file or directory");
    CHECK(reason(folder.file("other", "#!/no/such\n", 0755)) ==
          "its interpreter '/no/such': No such file or directory");
    CHECK(reason(folder.file("locked", "#!/bin/sh\n", 0644)) == "Permission denied");
    CHECK(reason(folder.path() + "/none") == "No such file or directory");

    std::ifstream shell_file("/bin/sh", std::ios::binary);
    std::string program{std::istreambuf_iterator<char>(shell_file), {}};
    const std::string loader = interpreter_of("/bin/sh");
    program.replace(program.find(loader), 4, "/xxx");
    CHECK(reason(folder.file("foreign", program, 0755)) ==
          "its interpreter '/xxx" + loader.substr(4) + "': No such file or directory");
}
