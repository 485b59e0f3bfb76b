#include <commands/producer/options.hpp>

#include <doctest/doctest.h>

#include <tools/support/scoped_environment.hpp>

#include <sstream>

namespace taskwire::tools::producer {

namespace {

producer_options parse(const std::vector<std::string>& arguments) {
    producer_options result;
    CHECK_FALSE(parse_producer_options(arguments, result).has_value());
    return result;
}

std::string failure_of(const std::vector<std::string>& arguments) {
    producer_options ignored;
    try {
        parse_producer_options(arguments, ignored);
    } catch (const usage_error& fault) {
        CHECK(to_int(fault.code()) == 64);
        return fault.what();
    }
    return "no failure";
}

using strings = std::vector<std::string>;

} // namespace

TEST_CASE("where tasks come from") {
    CHECK(parse({"q"}).input == input_kind::standard_input);
    CHECK(parse({"q"}).queue == "q");
    const auto bodies = parse({"q", "one", "", "[1,2]", "{}", "a=b"});
    CHECK(bodies.input == input_kind::bodies);
    CHECK(bodies.bodies == strings{"one", "", "[1,2]", "{}", "a=b"});
    CHECK(parse({"q", "--type", "t", "x", "--", "-y", "--"}).bodies == strings{"x", "-y", "--"});
    CHECK(parse({"q", "-q", "--", "-y"}).bodies == strings{"-y"});
    CHECK(parse({"q", "-f", "a", "--", "-y"}).files == strings{"a", "-y"});
    CHECK(parse({"q", "-d", "--"}).reading.records.delimiter == "--");
    CHECK(parse({"q", "-d", "\\end\\n"}).reading.records.delimiter == "\\end\n");
    const auto files = parse({"q", "-f", "a", "b", "c"});
    CHECK(files.input == input_kind::files);
    CHECK(files.files == strings{"a", "b", "c"});
    CHECK(files.queue == "q");
    CHECK(parse({"-f", "a", "q"}).queue == "q");
}

TEST_CASE("a dash is stdin, but a body after --") {
    for (const strings& each : {strings{"q", "-"}, {"q", "-", "--"}, {"-d", "--", "q", "-"}})
        CHECK(parse(each).input == input_kind::standard_input);
    for (const strings& each : {strings{"q", "--", "-"}, {"--", "q", "-"}, {"-e", "x", "--", "-"}})
        CHECK(parse(each).bodies == strings{"-"});
}

TEST_CASE("an exchange takes the queue's place") {
    const auto options = parse({"-e", "ex", "-r", "k", "body"});
    CHECK(options.exchange == "ex");
    CHECK(options.routing_key == "k");
    CHECK(options.queue.empty());
    CHECK(options.bodies == strings{"body"});
    const auto standard = parse({"--exchange=", "--routing-key=q", "body"});
    CHECK(standard.exchange == "");
    CHECK(standard.bodies == strings{"body"});
    CHECK(failure_of({"-r", "k", "q"}) ==
          "--routing-key needs --exchange; give a queue as an argument instead");
    CHECK(failure_of({"-e", "ex", "--create"}) ==
          "--create needs a QUEUE, so it cannot be combined with --exchange");
}

TEST_CASE("defaults are safe") {
    const auto options = parse({"q"});
    CHECK_FALSE(options.properties.transient);
    CHECK_FALSE(options.shared.create);
    CHECK(options.reading.records.cut == framing::lines);
    CHECK(options.reading.records.size_max == 134217728U);
    CHECK(options.window_count == 1000);
    CHECK(options.window_bytes == 16777216);
    CHECK(options.confirm_timeout == std::chrono::seconds(90));
    CHECK_FALSE(options.errors_max.has_value());
    CHECK(options.id == id_choice::uuid);
    CHECK(options.print == print_choice::none);
}

TEST_CASE("a task is delayed by a time or until one") {
    CHECK(parse({"q", "--delay", "10m"}).delay == std::chrono::minutes(10));
    const std::chrono::system_clock::time_point evening{std::chrono::seconds(1'798'135'200)};
    CHECK(parse({"q", "--at", "2026-12-24T18:00Z"}).begin_at == evening);
    CHECK(parse({"q", "--at", "2016-01-01T00:00Z"}).shared.warnings ==
          strings{"--at is in the past: the tasks can start immediately"});
    CHECK(failure_of({"q", "--at", "9999-12-31T00:00Z"}) ==
          "--at: '9999-12-31T00:00Z' is more than a hundred years away");
    CHECK(failure_of({"q", "--at", "soon"}) ==
          "--at: 'soon' is not a time such as 2026-12-24T18:00Z");
    CHECK(failure_of({"q", "--delay", "1s", "--at", "2026-12-24T18:00Z"}) ==
          "give either --delay or --at");
    CHECK(failure_of({"-e", "ex", "--delay", "1s"}) ==
          "--delay needs a QUEUE, so it cannot be combined with --exchange");
    CHECK(failure_of({"q", "--at", "2026-12-24T18:00Z", "--ttl", "1h"}) ==
          "--at and --ttl cannot be combined, because a delayed task loses its ttl");
    CHECK(failure_of({"q", "--delay", "1s", "--cc", "other"}) ==
          "--delay delays the task for QUEUE only; the queues of --cc and --bcc would get it "
          "immediately");
    CHECK(failure_of({std::string(241, 'q'), "--delay", "1s"}).find("AMQP allows 255") !=
          std::string::npos);
}

TEST_CASE("every option reaches its place") {
    const auto options = parse({"q",
                                "-0",
                                "--keep-empty",
                                "--max-size",
                                "64K",
                                "-H",
                                "k=v=w",
                                "-H",
                                "empty=",
                                "--cc",
                                "c1",
                                "--cc",
                                "c2",
                                "--bcc",
                                "b",
                                "--type",
                                "t",
                                "--content-type",
                                "c/t",
                                "--correlation-id",
                                "cc",
                                "--reply-to",
                                "r",
                                "--app-id",
                                "a",
                                "--priority",
                                "9",
                                "--ttl",
                                "5m",
                                "--id",
                                "sha256",
                                "--transient",
                                "-W",
                                "7,1K",
                                "--confirm-timeout",
                                "250ms",
                                "--max-errors",
                                "3",
                                "--rejects",
                                "f",
                                "--print",
                                "json"});
    CHECK(options.reading.records.cut == framing::null);
    CHECK(options.reading.records.keep_empty);
    CHECK(options.reading.records.size_max == 65536);
    REQUIRE(options.properties.headers.size() == 2);
    CHECK(options.properties.headers[0].first == "k");
    CHECK(options.properties.headers[0].second == "v=w");
    CHECK(options.properties.headers[1].second.empty());
    CHECK(options.properties.cc == strings{"c1", "c2"});
    CHECK(options.properties.bcc == strings{"b"});
    CHECK(options.properties.type == "t");
    CHECK(options.properties.content_type == "c/t");
    CHECK(options.properties.correlation_id == "cc");
    CHECK(options.properties.reply_to == "r");
    CHECK(options.properties.app_id == "a");
    CHECK(int{options.properties.priority.value_or(0)} == 9);
    CHECK(options.properties.ttl == std::chrono::minutes(5));
    CHECK(options.id == id_choice::sha256);
    CHECK(options.properties.transient);
    CHECK(options.window_count == 7);
    CHECK(options.window_bytes == 1024);
    CHECK(options.confirm_timeout == std::chrono::milliseconds(250));
    CHECK(options.errors_max == 3U);
    CHECK(options.rejects == "f");
    CHECK(options.print == print_choice::json);
}

TEST_CASE("usage errors") {
    CHECK(failure_of({}) == "QUEUE is missing");
    CHECK(failure_of({""}) == "QUEUE must not be empty");
    CHECK(failure_of({std::string(256, 'q')}) == "QUEUE must not be longer than 255 bytes");
    CHECK(failure_of({"jobs\r"}) ==
          "QUEUE must not contain a control character (\\r, which ends the "
          "lines of Windows files)");
    CHECK(failure_of({"\xef\xbb\xbfjobs"}) ==
          "QUEUE must not contain a byte order mark (BOM), which is invisible");
    CHECK(failure_of({"gr\xfcn"}) == "QUEUE must be valid UTF-8");
    CHECK(failure_of({"q", "--nope"}) == "unknown option '--nope'");
    CHECK(failure_of({"q", "-5"}) ==
          "unknown option '-5'; put -- before a QUEUE or BODY that starts with '-'");
    CHECK(failure_of({"q", "-0", "-w"}) ==
          "give only one of --lines, --null, --delimiter and --whole");
    CHECK(failure_of({"q", "-d", ""}) == "--delimiter must not be empty");
    CHECK(failure_of({"q", "-H", "novalue"}) ==
          "--header: 'novalue' is not of the form NAME=VALUE");
    CHECK(failure_of({"q", "-H", "CC=a"}) ==
          "--header: the broker accepts CC only as a list; use --cc");
    CHECK(failure_of({"q", "-H", "BCC=a"}) ==
          "--header: the broker accepts BCC only as a list; use --bcc");
    CHECK(failure_of({"q", "--priority", "256"}) ==
          "--priority: '256' is not a number from 0 to 255");
    CHECK(failure_of({"q", "--ttl", "0"}) == "--ttl: 0 would drop each task immediately unless a "
                                             "worker is idle; for no expiry, omit --ttl");
    CHECK(failure_of({"q", "--window", "0"}) ==
          "--window: '0' is not N or N,SIZE with N at least 1");
    CHECK(failure_of({"q", "--confirm-timeout", "0"}) == "--confirm-timeout: must not be 0");
    CHECK(failure_of({"q", "--stop-on-error", "--max-errors", "2"}) ==
          "give either --stop-on-error or --max-errors");
    CHECK(failure_of({"q", "--id", "random"}) == "--id: 'random' is not one of uuid, sha256, line");
    CHECK(failure_of({"q", "--type", std::string(256, 't')}) ==
          "--type must not be longer than 255 bytes");
}

TEST_CASE("a queue is created only with a name that leaves room for its other queues") {
    const std::string longest(212, 'q');
    CHECK(parse({"--create", longest}).queue == longest);
    CHECK(parse({longest + "q"}).queue == longest + "q");
    CHECK(failure_of({"--create", longest + "q"}) ==
          "QUEUE has 213 bytes, and the names of its retry and lease queues need up to 43 more; "
          "AMQP allows "
          "255");
}

TEST_CASE("--rejects refuses what it could not give back") {
    CHECK(failure_of({"q", "--rejects", "f", "a", "b\nc"}) ==
          "--rejects needs --null --keep-empty to save a BODY that is empty or has line breaks");
    CHECK(parse({"q", "--rejects", "f", "-0", "--keep-empty", "b\nc", ""}).bodies.size() == 2);
    CHECK(parse({"q", "b\nc"}).bodies.size() == 1);
    CHECK(parse({"q", "--rejects", "f", "--whole"}).bodies.empty());
}

TEST_CASE("options from the environment; a flag hides its alternatives there") {
    const scoped_environment null("TASKWIRE_NULL", "1");
    const scoped_environment print("TASKWIRE_PRINT", "id");
    CHECK(parse({"q"}).reading.records.cut == framing::null);
    CHECK(parse({"q"}).print == print_choice::id);
    CHECK(parse({"q", "--lines"}).reading.records.cut == framing::lines);
    CHECK(parse({"q", "--whole"}).reading.records.cut == framing::whole);
    CHECK(parse({"q", "--print", "json"}).print == print_choice::json);
}

TEST_CASE("the window") {
    std::size_t count = 0;
    std::size_t bytes = 5;
    CHECK(parse_window("12", count, bytes).has_value());
    CHECK(count == 12);
    CHECK(bytes == 5);
    CHECK(parse_window("3,2M", count, bytes).has_value());
    CHECK(bytes == 2097152);
    for (const char* bad : {"", "x", "1x", ",1M", "-1", "1,", "1,0", "99999999999999999999"})
        CHECK_FALSE(parse_window(bad, count, bytes).has_value());
}

TEST_CASE("help fits a terminal, shows examples first and names what works only") {
    producer_options ignored;
    const auto help = parse_producer_options({"--help"}, ignored);
    REQUIRE(help.has_value());
    std::istringstream lines(*help);
    for (std::string line; std::getline(lines, line);) {
        CAPTURE(line);
        CHECK(line.size() <= 100);
        CHECK((line.empty() || line.back() != ' '));
    }
    CHECK(help->find("Examples:") < help->find("--lines"));
    for (const char* later : {"--journal", "--rate", "--max-backlog", "--log-format"})
        CHECK(help->find(later) == std::string::npos);
    CHECK(parse_producer_options({"--version"}, ignored) == "taskwire " TASKWIRE_VERSION "\n");
}

} // namespace taskwire::tools::producer
