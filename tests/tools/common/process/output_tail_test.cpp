#include <common/process/output_tail.hpp>

#include <doctest/doctest.h>

#include <string>

using taskwire::tools::last_line;
using taskwire::tools::output_tail;

TEST_CASE("the tail is the last 4 KiB") {
    output_tail tail;
    CHECK(tail.take() == "");
    tail.feed("abc");
    CHECK(tail.take() == "abc");
    std::string all;
    for (int i = 0; i < 5000; ++i) {
        const std::string number = std::to_string(i) + "\n";
        tail.feed(number);
        all += number;
    }
    const std::string found = tail.take();
    CHECK(found.size() == 4096);
    CHECK(all.ends_with(found));
    tail.feed(std::string(100'000, 'a') + "b");
    CHECK(tail.take() == std::string(4095, 'a') + "b");
}

TEST_CASE("the last line that says something") {
    CHECK(last_line("") == "");
    CHECK(last_line("\n\r\n") == "");
    CHECK(last_line("only") == "only");
    CHECK(last_line("one\ntwo\r\n\n") == "two");
    CHECK(last_line("one\n  two") == "  two");
}
