#include <commands/topology/definitions.hpp>
#include <commands/topology/options.hpp>

#include <common/cli/usage_error.hpp>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace taskwire::tools::topology {

using namespace std::chrono_literals;

namespace {

topology_options parse(const std::vector<std::string>& arguments) {
    topology_options result;
    CHECK_FALSE(parse_topology_options(arguments, result).has_value());
    return result;
}

std::string failure_of(const std::vector<std::string>& arguments) {
    topology_options ignored;
    try {
        parse_topology_options(arguments, ignored);
    } catch (const usage_error& fault) {
        return fault.what();
    }
    return "no failure";
}

} // namespace

TEST_CASE("topology: the command line") {
    const auto options = parse({"mails"});
    CHECK(options.queues.at(0).work == "mails");
    CHECK(options.queues.at(0).failed == "mails.failed");
    CHECK(options.what == action::compare);
    CHECK(options.retries.times == retry_delays{}.times);
    CHECK(parse({"mails", "--print", "ctl"}).what == action::print_commands);
    CHECK(parse({"mails", "--print", "json"}).what == action::print_definitions);
    CHECK(parse({"mails", "--prune", "--retry", "5s"}).what == action::prune);
    CHECK_FALSE(parse({"mails", "--prune"}).is_confirmed);
    CHECK(failure_of({}) == "QUEUE is missing");
    CHECK(parse({"a", "b"}).queues.at(1).failed == "b.failed");
    CHECK(failure_of({"a", "--print", "xml"}) == "--print: 'xml' is neither ctl nor json");
    CHECK(failure_of({"a", "--print", "ctl", "--prune"}) == "give either --print or --prune");
}

TEST_CASE("definitions hold each queue with its arguments") {
    const auto text = render_definitions({plan_retry_queue("mails", 10s)}, "/");
    const auto rung = nlohmann::json::parse(text).at("queues").at(0);
    CHECK(rung.at("name") == "mails.retry.10000");
    CHECK(rung.at("vhost") == "/");
    CHECK(rung.at("durable") == true);
    CHECK(rung.at("arguments").at("x-message-ttl") == 10'000);
    CHECK(rung.at("arguments").at("x-dead-letter-exchange") == "");
}

TEST_CASE("commands give the rights that are needed, and only as a comment") {
    const auto text = render_commands({plan_retry_queue("a.b", 10s)},
                                      {"nov", "app\nreboot", {{"a.b", "a.b.failed"}}});
    CHECK(
        text.find(
            "# rabbitmqctl set_permissions -p nov 'app reboot' "
            "'^a\\.b(\\.((lease|reply)\\..+|roll-call|paused|schedule))?$' "
            "'^amq\\.default$' "
            "'^(a\\.b|a\\.b\\.failed|a\\.b\\.((retry|lease|reply)\\..+|roll-call|schedule))$'\n") !=
        std::string::npos);
}

} // namespace taskwire::tools::topology
