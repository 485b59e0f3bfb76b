#include <commands/producer/delimiter.hpp>

#include <doctest/doctest.h>

#include <string>

using namespace std::string_literals;
using taskwire::tools::producer::unescape_delimiter;

TEST_CASE("a delimiter as people type it for xargs") {
    CHECK(unescape_delimiter(";") == ";");
    CHECK(unescape_delimiter("--") == "--");
    CHECK(unescape_delimiter("\\n") == "\n");
    CHECK(unescape_delimiter("\\t") == "\t");
    CHECK(unescape_delimiter("\\0") == "\0"s);
    CHECK(unescape_delimiter("\\\\") == "\\");
    CHECK(unescape_delimiter("\\") == "\\");
    CHECK(unescape_delimiter("\\x3b") == ";");
    CHECK(unescape_delimiter("\\x3") == "\3");
    CHECK(unescape_delimiter("\\073") == ";");
    CHECK(unescape_delimiter("\\r\\n") == "\r\n");
    CHECK(unescape_delimiter("<\\x2D\\0051>") == "<-\0051>"s);
}

TEST_CASE("an unknown escape is literal") {
    for (const std::string text : {"\\end", "a\\", "\\x", "\\xg", "\\9", "\\777", "\\|"})
        CHECK(unescape_delimiter(text) == text);
    CHECK(unescape_delimiter("\\end\\n") == "\\end\n");
}
