#include <common/units/number.hpp>

#include <doctest/doctest.h>

using taskwire::tools::format_byte_rate;
using taskwire::tools::format_rate;
using taskwire::tools::grouped;
using taskwire::tools::parse_number;

TEST_CASE("numbers of the command line") {
    CHECK(parse_number("65536", {1, 65'535}).error_or("") ==
          "'65536' is not a number from 1 to 65535");
    for (const char* text : {"", "0", "-1", "+1", "1.5", "1x", " 1", "99999999999999999999"}) {
        CAPTURE(text);
        CHECK(parse_number(text, {}).error_or("").ends_with("is not a number of at least 1"));
    }
    CHECK_FALSE(parse_number("65536", {1, 65'535}).has_value());
    CHECK(parse_number("65535", {1, 65'535}).value() == 65'535);
}

TEST_CASE("grouped numbers") {
    CHECK(grouped(0) == "0");
    CHECK(grouped(999) == "999");
    CHECK(grouped(1204) == "1 204");
    CHECK(grouped(12'480) == "12 480");
    CHECK(grouped(123'456) == "123 456");
    CHECK(grouped(18'446'744'073'709'551'615ULL) == "18 446 744 073 709 551 615");
}

TEST_CASE("rates") {
    CHECK(format_rate(-1) == "0/s");
    CHECK(format_rate(0.01) == "0/s");
    CHECK(format_rate(0.34) == "0.3/s");
    CHECK(format_rate(9.96) == "10/s");
    CHECK(format_rate(42) == "42/s");
    CHECK(format_rate(999.4) == "999/s");
    CHECK(format_rate(999.6) == "1.0k/s");
    CHECK(format_rate(8197) == "8.2k/s");
    CHECK(format_rate(120'000) == "120k/s");
    CHECK(format_rate(1'234'000) == "1.2M/s");
}

TEST_CASE("byte rates are decimal") {
    CHECK(format_byte_rate(0) == "0 B/s");
    CHECK(format_byte_rate(800) == "800 B/s");
    CHECK(format_byte_rate(12'000) == "12.0 kB/s");
    CHECK(format_byte_rate(1'900'000) == "1.9 MB/s");
    CHECK(format_byte_rate(2.5e9) == "2.5 GB/s");
}
