#include <status/completion.hpp>
#include <status/hidden_tasks.hpp>
#include <status/refusal_cache.hpp>
#include <status/status_text.hpp>
#include <status/top_view.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

namespace taskwire::tools::status {

using namespace std::chrono_literals;

namespace {

/// With one worker that runs two tasks.
queue_status mails(std::uint64_t ready, std::uint64_t done) {
    return {.queue = "mails",
            .ready = ready,
            .waiting = 3,
            .failed = 0,
            .consumers = 2,
            .is_paused = false,
            .workers = {{.id = "w",
                         .host = "box",
                         .slots = 2,
                         .busy = 2,
                         .consumers = 2,
                         .running = 2,
                         .done = done,
                         .oldest_tasks = {{"old", 9s}, {"new", 1s}}}},
            .silent_workers = 0};
}

std::size_t column_count(const std::string& line) {
    const auto starts_character = [](unsigned char c) { return (c & 0xc0U) != 0x80U; };
    return static_cast<std::size_t>(std::ranges::count_if(line, starts_character));
}

} // namespace

TEST_CASE("a count that others may add to is a lower bound, and null in JSON") {
    queue_status queue = mails(1'200, 0);
    CHECK(queue_rows({queue})[1] == text_row{"mails", "1 200", "2", "3", "0", "1", "active"});
    SUBCASE("a consumer that has not answered") {
        queue.consumers = 3;
    }
    SUBCASE("a worker that has not answered") {
        queue.silent_workers = 1;
    }
    CHECK(queue_rows({queue})[1][2] == "2+");
    CHECK(nlohmann::json::parse(render_json(queue))["running"].is_null());
    CHECK(remarks_on(queue).size() == 1);
}

TEST_CASE("an unavailable queue has no counts") {
    const queue_status queue{.queue = "mails", .state = queue_state::unavailable};
    CHECK(queue_rows({queue})[1] == text_row{"mails", "?", "?", "?", "?", "?", "unavailable"});
}

TEST_CASE("rates come from what workers have finished, and from the growth of the queue") {
    trend of;
    const trend::time_point start;
    of.add(mails(1'000, 500), start);
    CHECK_FALSE(of.rate_out());
    of.add(mails(960, 560), start + 2s);
    CHECK(of.rate_out() == 30.0);
    CHECK(of.rate_in() == 10.0);
    CHECK(of.time_until_empty() == 48s);
    SUBCASE("what a new worker has done before does not count") {
        queue_status later = mails(960, 9'000);
        later.workers[0].id = "another";
        of.add(later, start + 4s);
        CHECK(of.rate_out() == 15.0);
    }
    SUBCASE("a growing queue is never empty") {
        of.add(mails(2'000, 620), start + 4s);
        CHECK_FALSE(of.time_until_empty());
    }
}

TEST_CASE("the rate of slow tasks is steady, and falls to zero when they stall") {
    trend rates;
    for (std::uint64_t second = 0; second <= 390; ++second) {
        const std::uint64_t done = std::min<std::uint64_t>(second / 30, 8);
        queue_status now = mails(100 - done, done);
        now.workers[0].running = 1;
        rates.add(now, trend::time_point(std::chrono::seconds(second)));
        if (second >= 30 && second < 270)
            CHECK(rates.rate_out() > 0.5 / 30);
        if (second >= 180 && second < 270)
            CHECK(render_plain({.queues = {now}, .trends = {rates}}).find("in 0/s, out 0.033/s") !=
                  std::string::npos);
    }
    CHECK(rates.rate_out() == 0.0);
}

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

TEST_CASE("work is done when three empty samples agree") {
    queue_status queue = mails(0, 7);
    queue.waiting = queue.workers[0].running = 0;
    completion work;
    work.add({queue});
    work.add({queue});
    CHECK_FALSE(work.is_done());
    CHECK(work.next_rigor() == rigor::exhaustive);
    const auto is_done_after = [&](void (*change)(queue_status&)) {
        completion later = work;
        queue_status changed = queue;
        change(changed);
        later.add({changed});
        return later.is_done();
    };
    CHECK(is_done_after([](queue_status&) {}));
    CHECK_FALSE(is_done_after([](queue_status& of) { ++of.workers[0].done; }));
    CHECK_FALSE(is_done_after([](queue_status& of) { ++of.workers[0].retried; }));
    CHECK_FALSE(is_done_after([](queue_status& of) { ++of.workers[0].prefetched; }));
    CHECK_FALSE(is_done_after([](queue_status& of) { of.workers[0].id = "another"; }));
    CHECK_FALSE(is_done_after([](queue_status& of) { of.retry_queues["new"] = 0; }));
    CHECK_FALSE(is_done_after([](queue_status& of) { of.waiting.reset(); }));
    CHECK_FALSE(is_done_after([](queue_status& of) { of.silent_workers = 1; }));
    CHECK_FALSE(
        is_done_after([](queue_status& sample) { sample.coverage = roll_call_coverage::moving; }));
}

TEST_CASE("a missing task is hidden only if its queue may have rejected it, and not for ever") {
    hidden_tasks hidden;
    const hidden_tasks::time_point now;
    hidden.add(1, false, now);
    CHECK(hidden.size() == 0);
    hidden.add(2, true, now);
    hidden.add(3, false, now);
    CHECK(hidden.size() == 2);
    hidden.add(1, true, now + 3min);
    hidden.add(1, false, now + 6min);
    CHECK(hidden.size() == 1);
    CHECK_FALSE(hidden.is_overdue(now + 6min));
    CHECK(hidden.is_overdue(now + 7min));
}

TEST_CASE("tasks are hidden if they vanish as they come due behind a backlog") {
    hidden_tasks hidden;
    hidden_tasks::time_point now;
    const auto count_after = [&](std::uint64_t ready, std::uint64_t waiting, std::uint64_t done) {
        queue_status queue = mails(ready, done);
        queue.waiting = waiting;
        hidden.add(queue, now);
        hidden.add(queue, now);
        hidden.add(queue, now);
        return hidden.size();
    };
    CHECK(count_after(2, 5, 0) == 0);
    CHECK(count_after(0, 4, 0) == 0); // purged with the backlog
    CHECK(count_after(9, 3, 0) == 0);
    CHECK(count_after(5, 3, 0) == 0); // purged, since nothing came due
    hidden.add(mails(6, 0), now);     // one task is counted twice
    CHECK(count_after(6, 2, 0) == 0);
    CHECK(count_after(6, 0, 0) == 2);
    CHECK(count_after(0, 0, 7) == 1);
    now += hidden_tasks::time_max;
    CHECK(count_after(0, 0, 7) == 0);
}

TEST_CASE("a refused question is repeated after a sign of change, but ever more rarely") {
    const error refusal(failure{make_error_code(reply_code::not_found)});
    refusal_cache cache;
    refusal_cache::time_point now;
    cache.add("q", refusal, now);
    CHECK(cache.find("q", now + 4min) != nullptr);
    CHECK(cache.find("q", now + 5min) == nullptr);
    for (const std::chrono::seconds pause : {0s, 5s, 10s, 20s}) {
        CHECK(cache.suspect("q"));
        now += pause;
        CHECK(cache.find("q", now - 1ms) != nullptr);
        CHECK(cache.find("q", now) == nullptr);
        cache.add("q", refusal, now);
    }
}

} // namespace taskwire::tools::status
