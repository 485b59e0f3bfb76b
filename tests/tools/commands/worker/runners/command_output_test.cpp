#include "tools/support/read_output.hpp"

#include <commands/worker/runners/command_output.hpp>

#include <doctest/doctest.h>

#include <chrono>
#include <memory>
#include <string>
#include <unistd.h>

using namespace taskwire;
using namespace taskwire::tools;
using std::chrono::milliseconds;
using tools::worker::command_output;

namespace {

/// Two commands that print.
struct printing : read_output {
    printing() : all(executor, *out, line, milliseconds{20}) {
        a = all.open([this] { ++told; });
        b = all.open([this] { ++told; });
    }

    redrawn_line line{STDERR_FILENO, false};
    command_output all;
    std::shared_ptr<command_output::part> a;
    std::shared_ptr<command_output::part> b;
    int told = 0; // that more may be taken
};

constexpr auto to_out = output_stream::standard_output;
const std::string half_a_line(100'000, 'x');

} // namespace

TEST_CASE("a command that pauses in a long line holds nobody up for long") {
    printing with;
    with.a->take(to_out, half_a_line);
    with.b->take(to_out, "short\n");
    CHECK_FALSE(with.b->may_take(to_out));
    CHECK(with.read(100'007) == half_a_line + "\nshort\n");
    CHECK(with.told == 1);
    CHECK(with.b->may_take(to_out));
    with.a->take(to_out, half_a_line); // a long line again, for which nobody waits
    CHECK(with.read(100'000) == half_a_line);
    with.run_for(milliseconds{50});
    with.a->take(to_out, "end\n");
    CHECK(with.read(4) == "end\n");
}

TEST_CASE("a command waits while too much of its output is unread") {
    printing with;
    std::size_t taken = 0;
    while (taken < 10'000'000 && with.a->may_take(to_out)) {
        with.a->take(to_out, half_a_line + "\n");
        taken += 100'001;
    }
    CHECK(taken < command_output::unread_max + 200'000);
    CHECK(with.a->may_take(output_stream::standard_error));
    CHECK(with.told == 0);
    with.read(taken);
    with.run_for(milliseconds{10});
    CHECK(with.told == 1);
    CHECK(with.a->may_take(to_out));
}

TEST_CASE("output that waits for its turn is written before its command is done") {
    printing with;
    with.a->take(to_out, half_a_line);
    with.b->take(to_out, "last words");
    with.b->end();
    bool is_written = false;
    with.b->when_written([&] { is_written = true; });
    CHECK(with.read(100'000) == half_a_line);
    CHECK_FALSE(is_written);
    with.a->take(to_out, "end\n");
    CHECK(with.read(14) == "end\nlast words");
    with.run_for(milliseconds{10});
    CHECK(is_written);
}

TEST_CASE("a tagged line keeps its tag when a carriage return redraws it") {
    const std::string_view text = "1%\r2%\r\n\ndone\r\r\n3%\r";
    for (std::size_t cut = 0; cut <= text.size(); ++cut) {
        worker::output_shape shape(worker::output_mode::tag, "id | ");
        std::string printed(shape.take(text.substr(0, cut)));
        printed += shape.take(text.substr(cut));
        printed += shape.end();
        CHECK(printed == "id | 1%\rid | 2%\r\nid | \nid | done\r\r\nid | 3%\r\n");
    }
}
