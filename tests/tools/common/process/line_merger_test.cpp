#include <common/process/line_merger.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <random>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

using taskwire::tools::line_merger;

namespace {

/// A merger with some sources, and what has come out of it.
struct merged {
    std::string out;
    int turns = 0; // how often the waiting of a source was over
    line_merger lines{[this](std::string_view bytes) { out += bytes; }};
    line_merger::source_ptr a = open();
    line_merger::source_ptr b = open();
    line_merger::source_ptr c = open();

    line_merger::source_ptr open() {
        return std::make_shared<line_merger::source>([this] { ++turns; });
    }
};

const std::string long_line(line_merger::held_max + 1, 'x');

} // namespace

TEST_CASE("lines of several sources mix only between lines") {
    merged with;
    with.lines.feed(with.a, "one ");
    with.lines.feed(with.b, "two\nthr");
    CHECK(with.out == "two\n");
    with.lines.feed(with.a, "line\r\n\nnext");
    with.lines.feed(with.b, "ee\n");
    CHECK(with.out == "two\none line\r\n\nthree\n");
    with.lines.end(with.a);
    CHECK(with.out == "two\none line\r\n\nthree\nnext"); // as it is, without a newline
    with.lines.end(with.b);
    with.lines.end(with.c);
    CHECK(with.out.ends_with("next"));
}

TEST_CASE("a line too long to be held has the stream to itself until it ends") {
    merged with;
    with.lines.feed(with.a, long_line);
    CHECK(with.out == long_line);
    with.lines.feed(with.b, "half");
    CHECK_FALSE(with.b->is_waiting()); // nothing to pass on yet
    CHECK_FALSE(with.lines.is_blocked());
    with.lines.feed(with.b, " line\nrest");
    with.lines.feed(with.c, "third");
    with.lines.end(with.c);
    CHECK(with.b->is_waiting());
    CHECK(with.lines.is_blocked());
    CHECK(with.lines.is_long(with.a));
    CHECK(with.out == long_line);
    with.lines.feed(with.a, "end\nmore");
    CHECK(with.out == long_line + "end\nhalf line\nthird");
    CHECK(with.turns == 2);
    CHECK_FALSE(with.lines.is_blocked());
    with.lines.feed(with.a, "\n");
    CHECK(with.out.ends_with("thirdmore\n"));
}

TEST_CASE("a long line that does not go on can be cut") {
    merged with;
    with.lines.feed(with.a, long_line);
    with.lines.feed(with.b, "short\n");
    with.lines.cut();
    CHECK(with.out == long_line + "\nshort\n");
    with.lines.feed(with.a, "its rest\n");
    CHECK(with.out.ends_with("\nits rest\n"));
    with.lines.cut(); // nothing to cut
    CHECK(with.out.ends_with("\nits rest\n"));
}

TEST_CASE("the end of a source ends its long line") {
    merged with;
    with.lines.feed(with.a, long_line);
    with.lines.feed(with.b, long_line);
    with.lines.feed(with.c, "c\n");
    with.lines.end(with.a);
    CHECK(with.lines.is_long(with.b));
    CHECK(with.c->is_waiting());
    with.lines.end(with.b);
    CHECK(with.out == long_line + long_line + "c\n");
}

TEST_CASE("lines of any length stay whole, however they arrive") {
    std::mt19937 random(1);
    const auto up_to = [&](std::size_t most) { return random() % (most + 1); };
    merged with;
    const line_merger::source_ptr sources[] = {with.a, with.b, with.c};
    std::vector<std::string> expected;
    std::string texts[3];
    for (std::size_t from = 0; from < 3; ++from) {
        for (int count = 0; count < 200; ++count) {
            const std::size_t size = up_to(3) == 0 ? up_to(3 * line_merger::held_max) : up_to(100);
            expected.emplace_back(size, static_cast<char>('a' + from));
            texts[from] += expected.back() + "\n";
        }
    }
    std::size_t at[3] = {};
    while (at[0] < texts[0].size() || at[1] < texts[1].size() || at[2] < texts[2].size()) {
        const std::size_t from = up_to(2);
        if (at[from] < texts[from].size() && !sources[from]->is_waiting()) {
            const std::string piece = texts[from].substr(at[from], up_to(65'536));
            with.lines.feed(sources[from], piece);
            at[from] += piece.size();
        }
    }
    std::vector<std::string> found;
    std::istringstream lines(with.out);
    for (std::string line; std::getline(lines, line);)
        found.push_back(line);
    std::sort(expected.begin(), expected.end());
    std::sort(found.begin(), found.end());
    CHECK((found == expected)); // without printing megabytes
}
