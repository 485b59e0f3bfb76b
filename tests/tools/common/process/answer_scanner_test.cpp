#include <common/process/answer_scanner.hpp>

#include <doctest/doctest.h>

#include <string>
#include <string_view>

namespace {

/// The output, with the answer in it as [STATUS|MESSAGE]. Checks that the result is the same
/// however the stream is split.
std::string scan_for_t1(std::string_view stream) {
    std::string first;
    for (std::size_t size = stream.size(); size > 0; size /= 2) {
        taskwire::tools::answer_scanner scanner;
        scanner.expect("t1");
        std::string seen;
        const auto add = [&seen](const taskwire::tools::answer_scanner::result& found) {
            seen += found.output;
            if (const auto& answer = found.answer)
                seen += "[" + (answer->status ? std::to_string(*answer->status) : "?") + "|" +
                        answer->message + "]";
            seen += found.rest;
        };
        for (std::size_t offset = 0; offset < stream.size(); offset += size)
            add(scanner.feed(stream.substr(offset, size)));
        add(scanner.end());
        first = size == stream.size() ? seen : first;
        CHECK(seen == first);
    }
    return first;
}

} // namespace

TEST_CASE("the answer is found among output, however it is cut") {
    CHECK(scan_for_t1("task-done t1 0\n") == "[0|]");
    CHECK(scan_for_t1("a\nno newlinetask-done t1 75  30s later \r\nb\n") ==
          "a\nno newline[75|30s later]b\n");
    CHECK(scan_for_t1("task-done task-done t1\t255") == "task-done [255|]");
    CHECK(scan_for_t1(std::string_view("task-done t1 1\0b", 16)) == "[1|]b");
}

TEST_CASE("another ticket, an echoed request and a second answer are output") {
    CHECK(scan_for_t1("task-done t2 0\nt1 body\ntask-do") == "task-done t2 0\nt1 body\ntask-do");
    CHECK(scan_for_t1("task-done t1 1\ntask-done t1 0\n") == "[1|]task-done t1 0\n");
}

TEST_CASE("an answer without a status from 0 to 255 is malformed") {
    for (const std::string status : {"", "ok", "256", "-1", "+0", "0x0", "1.0", "99999999999"})
        CHECK(scan_for_t1("task-done t1 " + status + "\n") == "[?|" + status + "]");
    CHECK(scan_for_t1("task-done t10\n") == "[?|0]");
}

TEST_CASE("a long message is cut") {
    const std::string seen = scan_for_t1("task-done t1 1 " + std::string(100'000, 'x') + "\nb");
    CHECK(seen == "[1|" + std::string(4093, 'x') + "]b");
}
