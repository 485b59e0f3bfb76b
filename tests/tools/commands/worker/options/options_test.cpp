#include "tools/support/scoped_environment.hpp"

#include <commands/worker/options/options.hpp>
#include <commands/worker/options/scheduling_options.hpp>

#include <doctest/doctest.h>

#include <cstdlib>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

namespace {

/// Like `complaint`, it takes a line without a command as one with --to-stdout.
worker_options parse(const std::vector<std::string>& arguments) {
    const scoped_environment to_stdout("TASKWIRE_TO_STDOUT", "true");
    worker_options options;
    const auto text = parse_worker_options(arguments, options);
    CHECK_FALSE(text.has_value());
    return options;
}

std::string complaint(const std::vector<std::string>& arguments) {
    const scoped_environment to_stdout("TASKWIRE_TO_STDOUT", "true");
    worker_options options;
    try {
        parse_worker_options(arguments, options);
    } catch (const usage_error& fault) {
        CHECK(fault.code() == exit_code::usage);
        return fault.what();
    }
    return "none";
}

using words = std::vector<std::string>;

words queue_names(const words& arguments) {
    const worker_options options = parse(arguments);
    words names;
    names.reserve(options.queues.size());
    for (const queue_choice& each : options.queues)
        names.push_back(each.name);
    return names;
}

} // namespace

TEST_SUITE("worker options") {
    TEST_CASE("--reply-timeout applies to a full and to an unavailable queue") {
        const reply_timeouts timeouts = parse({"--reply-timeout", "5m", "q"}).reply_timeout;
        CHECK(timeouts.full == std::chrono::minutes{5});
        CHECK(timeouts.unavailable == std::chrono::minutes{5});
    }

    TEST_CASE("the defaults with --to-stdout") {
        const auto options = parse({"--to-stdout", "mails"});
        CHECK(options.queues.at(0).name == "mails");
        CHECK(options.command.empty());
        CHECK(options.jobs == 1);
        CHECK(options.prefetch_count == 100);
        CHECK(options.queues.at(0).failed == "mails.failed");
        CHECK(options.kill_after == std::chrono::seconds{10});
        CHECK(options.timeout == std::chrono::seconds{0});
        CHECK(options.stop_codes.none());
        CHECK(options.retries.attempt_limit() == 6);
    }

    TEST_CASE("what an outage means") {
        const auto by_default = parse({"q", "cmd"});
        CHECK_FALSE(by_default.shared.reconnect.has_value()); // for ever
        CHECK_FALSE(by_default.kills_on_lost);
        CHECK(by_default.when_cancelled == on_cancel::consume_again);
        const auto options =
            parse({"--reconnect", "5m", "--on-lost", "kill", "--on-cancel", "stop", "q", "cmd"});
        REQUIRE(options.shared.reconnect.has_value());
        CHECK(options.shared.reconnect->at_most == std::chrono::minutes{5});
        CHECK(options.kills_on_lost);
        CHECK(options.when_cancelled == on_cancel::end);
        CHECK(complaint({"--on-lost", "wait", "q"}).find("'wait' is neither kill nor keep") !=
              std::string::npos);
    }

    TEST_CASE("a shared limit of one ends its command when the connection is lost") {
        CHECK(parse({"--shared-jobs", "1", "q", "cmd"}).kills_on_lost);
        CHECK_FALSE(parse({"--shared-jobs", "2", "q", "cmd"}).kills_on_lost);
        CHECK_FALSE(parse({"--shared-jobs", "1", "--on-lost", "keep", "q", "cmd"}).kills_on_lost);
    }

    TEST_CASE("what becomes of failed tasks") {
        const auto options =
            parse({"--retry", "1s,1h*", "--max-attempts", "9", "--jitter", "0%", "--fail-codes",
                   "1,2", "--max-crashes", "5", "--failed-queue", "drop", "q", "cmd"});
        CHECK(options.retries.attempt_limit() == 9);
        CHECK(options.retries.jitter_percent == 0);
        CHECK(options.retries.final_statuses.count() == 2);
        CHECK(options.retries.lost_run_count_max == 5);
        CHECK(options.retries.at_end == scheduling::failure_action::drop);
        CHECK(options.queues.at(0).failed == "q.failed"); // of the queue, if it is created
        CHECK(parse({"--failed-queue", "stop", "q"}).retries.at_end ==
              scheduling::failure_action::stop);
        CHECK(parse({"--failed-queue", "x", "q"}).queues.at(0).failed == "x");
        CHECK(complaint({"--jitter", "101%", "q"}) ==
              "--jitter: '101' is not a number from 0 to 100");
    }

    TEST_CASE("tasks that run longer than the broker waits") {
        const auto by_default = parse({"q", "cmd"});
        CHECK(by_default.ack_deadline == std::chrono::minutes{30});
        CHECK(by_default.lease_time == std::chrono::minutes{10});
        const auto options = parse({"--ack-deadline", "1h", "--lease", "1m", "q", "cmd"});
        CHECK(options.ack_deadline == std::chrono::hours{1});
        CHECK(options.lease_time == std::chrono::minutes{1});
        CHECK(complaint({"--lease", "999ms", "q", "cmd"}).find("at least 1s") != std::string::npos);
        CHECK(complaint({"--ack-deadline", "0", "q", "cmd"}).find("at least 1s") !=
              std::string::npos);
    }

    TEST_CASE("a queue whose leases cannot have a name is refused, if it needs any") {
        const std::string longest(255 - std::string_view{".lease."}.size() - 36, 'q');
        CHECK(parse({longest, "cmd"}).queues.at(0).name == longest);
        const std::string longer = longest + "q";
        CHECK(complaint({longer, "cmd"}).find("AMQP allows 255") != std::string::npos);
        CHECK(parse({longer}).queues.at(0).name == longer);
        CHECK(parse({"--must-exist", longer, "cmd"}).queues.at(0).name == longer);
    }

    TEST_CASE("the command's options are its own") {
        CHECK(parse({"q", "cmd", "-j", "3", "--help"}).command ==
              words{"cmd", "-j", "3", "--help"});
        const auto options = parse({"-j", "2", "q", "--timeout", "5s", "cmd", "-j", "3"});
        CHECK(options.jobs == 2);
        CHECK(options.timeout == std::chrono::seconds{5});
        CHECK(options.command == words{"cmd", "-j", "3"});
    }

    TEST_CASE("two dashes end the options, once") {
        CHECK(parse({"q", "--", "cmd", "--", "-x"}).command == words{"cmd", "--", "-x"});
        CHECK(parse({"-j", "2", "q", "--", "--odd"}).command == words{"--odd"});
        CHECK(parse({"q", "cmd", "--", "x"}).command == words{"cmd", "--", "x"});
        CHECK(parse({"--", "q", "cmd"}).command == words{"cmd"});
        CHECK(parse({"--", "-q", "--", "-x"}).command == words{"-x"});
        CHECK(parse({"q", "grep", "--color=", "x"}).command == words{"grep", "--color=", "x"});
        CHECK(parse({"q", "--"}).command.empty());
    }

    TEST_CASE("a line of shell") {
        const auto options = parse({"q", "--shell", "cat | wc"});
        CHECK(options.command.back() == "cat | wc");
        CHECK(complaint({"q", "--shell", "cat", "wc"}) ==
              "unexpected argument 'wc'; --shell already gives the command");
    }

    TEST_CASE("the placeholder of the body") {
        CHECK(parse({"q", "cmd", "{}"}).parsed_command.passes_body());
        CHECK(parse({"-I", "%", "q", "cmd", "%"}).parsed_command.passes_body());
        CHECK_FALSE(parse({"-I", "", "q", "cmd", "{}"}).parsed_command.passes_body());
        CHECK(parse({"--replace=", "q", "cmd"}).command == words{"cmd"});
    }

    TEST_CASE("the URL is passed on only if that is wanted, wherever it comes from") {
        CHECK_FALSE(parse({"-u", "amqp://a", "q", "cmd"}).passed_url.has_value());
        CHECK(parse({"-u", "amqp://a,amqp://b", "--pass-url", "q", "cmd"}).passed_url ==
              "amqp://a,amqp://b");
    }

    TEST_CASE("once is one task in one slot") {
        const auto options = parse({"--once", "-j", "4", "q", "cmd"});
        CHECK(options.task_count_max == 1);
        CHECK(options.jobs == 1);
        CHECK(options.prefetch_count == 1);
        CHECK(complaint({"--once", "--max-tasks", "2", "q"}) ==
              "--once means --max-tasks 1; give only one of them");
    }

    TEST_CASE("batch runs") {
        using namespace std::chrono_literals;
        const auto ends =
            make_lifecycle_options(parse({"--exit-when-empty", "--exit-when-idle", "5s",
                                          "--max-time", "1h", "--drain-timeout", "9s", "q"}));
        CHECK(ends.ends_when_empty);
        CHECK(ends.idle_time_max == 5s);
        CHECK(ends.time_max == 1h);
        CHECK(ends.drain_time_max == 9s);
    }

    TEST_CASE("all processors") {
        CHECK(parse({"-j", "auto", "q", "cmd"}).jobs >= 1);
    }

    TEST_CASE("what is wrong is named") {
        CHECK(complaint({}) == "QUEUE is missing");
        CHECK(complaint({"--bogus", "q"}) == "unknown option '--bogus'");
        CHECK(complaint({"q", "-Z", "cmd"}).starts_with("unknown option '-Z'"));
        CHECK(complaint({"q", "--prefetch", "65536"}) ==
              "--prefetch: '65536' is not a number from 1 to 65535");
        CHECK(complaint({"q", ""}) == "COMMAND is empty");
        CHECK(complaint({"-j", "many", "q"}) == "--jobs: 'many' is not a number from 1 to 1000");
        CHECK(complaint({"--max-tasks", "0", "q"}) ==
              "--max-tasks: '0' is not a number of at least 1");
        CHECK(complaint({"--failed-queue", "q", "q", "cmd"}) ==
              "--failed-queue must not be QUEUE itself: failed tasks would run forever");
    }

    TEST_CASE("the environment, below the command line") {
        ::setenv("TASKWIRE_JOBS", "7", 1);
        ::setenv("TASKWIRE_EXIT_WHEN_EMPTY", "true", 1);
        CHECK(parse({"q", "cmd"}).jobs == 7);
        CHECK(parse({"q", "cmd"}).exit_when_empty);
        CHECK(parse({"-j", "2", "q", "cmd"}).jobs == 2);
        ::unsetenv("TASKWIRE_JOBS");
        ::unsetenv("TASKWIRE_EXIT_WHEN_EMPTY");
    }

    TEST_CASE("help shows examples before the options, and fits") {
        worker_options options;
        const auto text = parse_worker_options({"--help"}, options);
        REQUIRE(text.has_value());
        CHECK(text->find("taskwire worker mails ./send-mail") < text->find("--jobs N"));
        CHECK(text->find("  -j, --jobs N") != std::string::npos);
        std::size_t column = 0;
        std::size_t column_max = 0;
        for (const char c : *text) {
            column = c == '\n' ? 0 : column + 1;
            column_max = std::max(column_max, column);
        }
        CHECK(column_max <= 100);
        CHECK(parse_worker_options({"--version"}, options)->starts_with("taskwire "));
    }
}

TEST_SUITE("exit statuses") {
    TEST_CASE("lists and ranges") {
        const scheduling::exit_statuses found = parse_exit_statuses("1,3,70-72").value();
        CHECK(found.count() == 5);
        for (const std::size_t each : {1U, 3U, 70U, 71U, 72U})
            CHECK(found[each]);
        CHECK(parse_exit_statuses("0-255").value().all());
        CHECK(parse_exit_statuses("none").value().none());
    }

    TEST_CASE("nonsense is refused and changes nothing") {
        scheduling::exit_statuses found;
        found.set(5);
        for (const char* text : {"", "x", "256", "-1", "3-", "5-3", "1,,2", "1,", "1-2-3", " 1"}) {
            CAPTURE(text);
            const auto statuses = parse_exit_statuses(text);
            CHECK_FALSE(statuses.has_value());
            found = statuses.value_or(found);
        }
        CHECK(found.count() == 1);
        CHECK(parse_exit_statuses("one").error_or("") ==
              "'one' is not a list of exit statuses such as 1,3,70-79, nor none");
    }
}

TEST_SUITE("the supply of tasks") {
    TEST_CASE("--queue takes the place of QUEUE, and its weights are the slots") {
        const auto options = parse({"--queue", "a:b:4", "--queue=c:d", "--", "rm", "--", "-x"});
        CHECK(options.queues.at(0).name == "a:b");
        CHECK(options.queues.at(1).failed == "c:d.failed");
        CHECK(options.jobs == 5);
        CHECK(options.command == words{"rm", "--", "-x"});
        CHECK(parse({"--queue", "a:4", "-j2"}).jobs == 2);
        CHECK(parse({"a:4"}).queues.at(0).name == "a:4");
        CHECK(complaint({"--queue", "a", "b"}).starts_with("with --queue, name every queue"));
        CHECK(complaint({"--queue", "a", "--queue", "a:2"}) == "--queue a is given twice");
        CHECK(complaint({"--queue", "a:2026"}).ends_with("write a:2026:1"));
        CHECK(complaint({"--queue", "a:2", "--strict"}).ends_with("remove their weights"));
        CHECK(complaint({"--queue", "a:999", "--queue", "b:9", "--", "x"}).ends_with("--jobs"));
    }

    TEST_CASE("QUEUE wins over a variable") {
        ::setenv("TASKWIRE_QUEUE", "other", 1);
        CHECK(parse({"q", "--", "cmd"}).queues.at(0).name == "q");
        CHECK(parse({"--", "cmd"}).queues.at(0).name == "other");
        ::unsetenv("TASKWIRE_QUEUE");
    }

    TEST_CASE("--queue and its variable take a list") {
        CHECK(queue_names({"--queue", "a, b", "--queue", "c"}) == words{"a", "b", "c"});
        CHECK(complaint({"--queue", "a,"}) == "--queue must not be empty");
        CHECK(complaint({"--queue", "x,4"}) ==
              "--queue x,4: write x:4 for a weight, or x,4:1 for a queue named 4");
        CHECK(queue_names({"--queue", "x,4:1", "--queue", "1,2"}) == words{"x", "4", "1", "2"});
        CHECK(complaint({"--queue", "a,a"}) == "--queue a is given twice");
        const scoped_environment list("TASKWIRE_QUEUE", "a:2,b:1");
        CHECK(queue_names({}) == words{"a", "b"});
        CHECK(parse({"--", "cmd"}).jobs == 3);
        CHECK(complaint({"--shell", "true", "--", "q"}).starts_with("QUEUE conflicts with"));
    }

    TEST_CASE("a name may contain a comma") {
        CHECK(queue_names({"a,b"}) == words{"a,b"});
        CHECK(queue_names({"--queue", R"(a\,b:2,c\\,d,e\f)"}) == words{"a,b", R"(c\,d)", R"(e\f)"});
    }

    TEST_CASE("--instance is the default queue, without systemd's escapes") {
        CHECK(queue_names({"--instance=mail-out"}) == words{"mail-out"});
        CHECK(queue_names({R"(--instance=a\x2db\x2c\xc3\xa4:2)"}) == words{"a-b,ä:2"});
        CHECK(queue_names({R"(--instance=\x5cx20\xg1\x2)"}) == words{R"(\x20\xg1\x2)"});
        CHECK(queue_names({"--instance=all", "--queue", "a,b"}) == words{"a", "b"});
        CHECK(parse({"--instance=a", "--", "cmd"}).command == words{"cmd"});
        CHECK(complaint({R"(--instance=a\x0a)"}).starts_with("QUEUE must not"));
    }

    TEST_CASE("--instance limits a stop, unless --drain-timeout is given") {
        CHECK(parse({"--instance=a"}).drain_timeout == std::chrono::seconds{60});
        CHECK(parse({"--instance=a", "--drain-timeout=1h"}).drain_timeout == std::chrono::hours{1});
    }

    TEST_CASE("a URL is no command") {
        CHECK(complaint({"q", "amqp://me:secret@host"}) == "a URL needs --url before it");
    }

    TEST_CASE("a rate is a count and a time") {
        const auto rate = [](const char* text) { return parse({"--rate", text, "q"}).rate; };
        CHECK(rate("30/m").interval == std::chrono::seconds{2});
        CHECK(rate("30/min").interval == std::chrono::seconds{2});
        CHECK(rate("1/5sec").interval == std::chrono::seconds{5});
        CHECK(rate("60/hour").interval == std::chrono::minutes{1});
        CHECK(rate("1/2minutes").interval == std::chrono::minutes{2});
        CHECK(rate("1/5s").burst == 1);
        CHECK(rate("3").interval.count() == 333'333'334);
        CHECK(rate("500/s").burst == 50);
        for (const char* each : {"0/s", "1/", "/s", "1/0", "0.5/s", "1/w", "1/month"})
            CHECK(complaint({"--rate", each, "q"}).starts_with("--rate: '"));
        CHECK(complaint({"--burst", "2", "q"}) == "--burst needs a --rate");
    }

    TEST_CASE("a batch has a command, and no single body") {
        CHECK(complaint({"--batch", "2", "q"}) == "--batch needs a COMMAND");
        CHECK(complaint({"--batch", "2", "q", "echo", "{}"}).starts_with("{}"));
        CHECK(complaint({"--batch", "2", "q", "cat", "{file}"}) == "none");
    }
}

} // namespace taskwire::tools::worker
