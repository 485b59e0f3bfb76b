#include <common/task_format/roll_call.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools {

TEST_CASE("the progress line is the last one, short and printable") {
    CHECK(progress_line_of("").empty());
    CHECK(progress_line_of("one\ntwo\r\n \n") == "two");
    CHECK(progress_line_of("one\n 10%\r 20%") == "20%");
    CHECK(progress_line_of("\x1b[1;32mok\x1b[0m\t\a\xff\r\x1b[K\x1b[") == "ok ??");
    CHECK(progress_line_of(std::string(199, 'x') + "\xc3\xa4") == std::string(199, 'x'));
}

TEST_CASE("a report is the same after it has been sent") {
    const worker_report sent{.id = "w1",
                             .host = "box",
                             .pid = 7,
                             .slots = 4,
                             .not_ready = "draining",
                             .running = 2,
                             .is_paused = true,
                             .oldest_tasks = {{"t1", std::chrono::milliseconds{1'500}}},
                             .retry_delays = {std::chrono::milliseconds{1'000}}};
    CHECK(to_json(parse_report(to_json(sent).dump()).value_or(worker_report{})) == to_json(sent));
}

TEST_CASE("an answer is untrusted text") {
    for (const std::string& each : {std::string(), std::string("[1]"), std::string(R"({"id": 5})"),
                                    std::string(100'000, '['), std::string(200'000, ' ')})
        CHECK_FALSE(parse_report(each));
    const worker_report odd =
        parse_report(R"({"id": "x", "host": "\u001b[2J\n", "running": -1, "oldest_tasks": 3,
                         "done": 18446744073709551615, "version": ")" +
                     std::string(10'000, 'v') + "\"}")
            .value_or(worker_report{});
    CHECK(odd.id == "x");
    CHECK(odd.host.find_first_of("\x1b\n") == std::string::npos);
    CHECK(odd.running == 0);
    CHECK(odd.done + odd.done > odd.done);
    CHECK(odd.version.size() == 255);
}

TEST_CASE("the standby queue is taken neither for a reply queue nor for a lease queue") {
    CHECK(standby_queue_of("mails") == "mails.reply.standby-roll-call");
    CHECK_FALSE(is_reply_queue(standby_queue_of("mails")));
    CHECK_FALSE(is_lease_of("mails", standby_queue_of("mails")));
}

TEST_CASE("a question says whether the queue is paused, if the asker knows that") {
    CHECK(pause_in_question(make_question(true)) == true);
    CHECK(pause_in_question(make_question(false)) == false);
    CHECK_FALSE(pause_in_question(make_question(std::nullopt)).has_value());
}

} // namespace taskwire::tools
