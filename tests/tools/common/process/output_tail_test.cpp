#include <common/encoding/text.hpp>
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

TEST_CASE("the last line is what a terminal shows") {
    CHECK(last_line("10%\r20%\rdisk full\n") == "disk full");
    CHECK(last_line("10%\r20%  \r   \r") == "20%");
    CHECK(last_line("\x1b[1;31merror:\x1b(B\x1b[m full\n\x1b[0m\n") == "error: full");
    CHECK(last_line("cut\x1b(") == "cut");
}

TEST_CASE("the tail has no part of a password, wherever it is cut") {
    const std::string url = "amqp://tail:QZQZQZ@host/";
    taskwire::tools::remember_passwords(url);
    for (std::size_t shown = 0; shown <= url.size(); ++shown) {
        output_tail tail;
        tail.feed(std::string(100'000, 'a') + url + std::string(4096 - shown, 'b'));
        CHECK(tail.take().find_first_of("QZ") == std::string::npos);
    }
}
