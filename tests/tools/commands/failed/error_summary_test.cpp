#include <commands/failed/error_summary.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools::failed {

TEST_CASE("5,000 failures read as three causes") {
    error_summary summary;
    for (int each = 0; each < 5'000; ++each) {
        const std::string number = std::to_string(each);
        summary.add(each < 3'000   ? "exit status 1: no mailbox user" + number + "@example.org"
                    : each < 4'500 ? "exit status 2: cannot open /data/" + number
                                   : "timeout after 30s");
    }
    CHECK(summary.render(0) == "TASKS  ERROR\n"
                               "3 000  exit status 1: no mailbox *\n"
                               "1 500  exit status 2: cannot open *\n"
                               "  500  timeout after 30s\n");
}

TEST_CASE("rare causes are counted together") {
    error_summary summary;
    for (int each = 1; each <= 12; ++each)
        summary.add("exit status " + std::to_string(each));
    CHECK(summary.render(0).ends_with("    2  (other errors)\n"));
}

} // namespace taskwire::tools::failed
