#include "tools/support/sample_status.hpp"

#include <commands/top/top_view.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

namespace taskwire::tools::stats {

using namespace std::chrono_literals;

namespace {

std::size_t column_count(const std::string& line) {
    const auto starts_character = [](unsigned char c) { return (c & 0xc0U) != 0x80U; };
    return static_cast<std::size_t>(std::ranges::count_if(line, starts_character));
}

} // namespace

TEST_CASE("a task's line of stderr is visible on a narrow screen, next to its whole id") {
    const std::string id(36, 'i');
    top_state state{.queues = {mails(1, 0)}, .trends = {trend()}};
    state.queues[0].workers[0].oldest_tasks = {{id, 5s, "frame 1200 of 9000, 4 min left"}};
    CHECK(render_screen(state, {80, 40}, false)
              .back()
              .ends_with(id + "  frame 1200 of 9000, 4 min left"));
}

TEST_CASE("an id that the screen cuts is marked") {
    top_state state{.queues = {mails(1, 0)}, .trends = {trend()}};
    state.queues[0].workers[0].oldest_tasks = {{std::string(90, 'i'), 5s}};
    CHECK(render_screen(state, {80, 40}, false).back().ends_with("i…"));
}

TEST_CASE("the screen fits a terminal of any size") {
    top_state state{.broker = "localhost:5672", .time = "12:00:00"};
    state.queues = {mails(1'000, 0), mails(5, 0)};
    state.queues[0].workers.resize(60, state.queues[0].workers[0]);
    state.trends.resize(2);
    for (std::uint64_t second = 0; second < 500; ++second)
        state.trends[0].add(mails(second, second), trend::time_point(std::chrono::seconds(second)));
    for (const std::size_t width : {1U, 2U, 29U, 30U, 80U, 200U}) {
        for (const std::size_t height : {1U, 2U, 3U, 4U, 5U, 6U, 9U, 24U, 50U}) {
            const std::vector<std::string> lines = render_screen(state, {width, height}, false);
            CHECK(lines.size() <= height);
            CHECK(std::ranges::all_of(lines, [width](const std::string& each) {
                return column_count(each) <= width && each.find('\x1b') == std::string::npos;
            }));
        }
    }
}

TEST_CASE("a small screen shows the queues in trouble, with their state") {
    top_state state{.queues = std::vector(30, mails(5, 0)), .trends = std::vector<trend>(30)};
    state.queues[28].is_paused = true;
    state.queues[29] = {.queue = std::string(60, 'q'), .state = queue_state::unavailable};
    for (const std::size_t width : {30U, 60U, 100U}) {
        const std::vector<std::string> lines = render_screen(state, {width, 10}, false);
        CHECK(lines.at(3).ends_with(" unavailable"));
        CHECK(lines.at(4).ends_with(" paused"));
    }
    CHECK(render_screen(state, {200, 50}, false).at(3).ends_with(" active"));
}

} // namespace taskwire::tools::stats
