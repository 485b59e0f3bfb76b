#include <common/console/text_table.hpp>

#include <doctest/doctest.h>

#include <string>
#include <vector>

TEST_CASE("a table counts terminal columns, not bytes") {
    const std::vector<std::string> lines{"🚀    1", "日本  2", "é     3", "\xff     4", "      5"};
    CHECK(taskwire::tools::align_rows(
              {{"🚀", "1"}, {"日本", "2"}, {"é", "3"}, {"\xff", "4"}, {"", "5"}}, "<>") == lines);
}

TEST_CASE("a line is not cut inside a wide character") {
    std::string line = "a🚀🚀";
    taskwire::tools::cut_to_width(line, 4);
    CHECK(line == "a🚀");
}
