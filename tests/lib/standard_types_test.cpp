#include <doctest/doctest.h>

#include <format>
#include <map>
#include <ranges>
#include <sstream>
#include <vector>

#include <taskwire/blocking.hpp>

/// How the library's values work with formats, times and ranges.
namespace taskwire::test::standard_types {
namespace {

using namespace std::chrono_literals;
using properties = spec::basic::properties;

TEST_CASE("outcomes, errors, tables and properties are formatted as they are printed") {
    const auto check = [](const auto& value, const std::string& expected) {
        std::ostringstream stream;
        stream << value;
        CHECK(stream.str() == expected);
        CHECK(std::format("{}", value) == expected);
    };
    check(publish_outcome{publish_outcome::kind::returned, {}, "NO_ROUTE"}, "returned: NO_ROUTE");
    const auto fault = detail::failure_with(errc::call_failed, "no such order");
    check(fault, describe(fault));
    check(*fault.reason, describe(fault));
    check(error{fault}, describe(fault));
    const properties sent{.headers = {{"hops", 2}}, .type = "order"};
    check(sent, R"({headers: {hops: 2}, type: "order"})");
    check(message_properties{sent}, R"({headers: {hops: 2}, type: "order"})");
    check(*sent.headers, "{hops: 2}");
    check(table{*sent.headers}, "{hops: 2}");
    check(*sent.headers->find("hops"), "2");
    check(*sent.type, "order");
    CHECK(std::format("{:>7}|{:.2}", settle_result::stale, response{"body"}.body) == "  stale|bo");
}

TEST_CASE("an expiration is a duration, rounded up") {
    CHECK(properties{.expiration = 5s}.expiration == "5000");
    CHECK(properties{.expiration = 1500us}.expiration == "2");
    CHECK(properties{.expiration = -1s}.expiration == "0");
    CHECK(properties{.expiration = "60000"}.expiration == "60000");
    message_properties built;
    CHECK_THROWS_AS(built.expiration = std::chrono::hours::max(), std::system_error);
    built.expiration = 0.5min;
    CHECK(built.expiration == "30000");
    built.expiration = std::string_view{"7"};
    CHECK(built.expiration == "7");
    built.expiration = {};
    CHECK_FALSE(built.expiration);
}

TEST_CASE("a timestamp is a time point, rounded down") {
    using std::chrono::sys_seconds;
    const auto time = sys_seconds{60s} + 999ms;
    CHECK(properties{.timestamp = time}.timestamp == 60U);
    message_properties built;
    built.timestamp = time;
    CHECK(built.timestamp == 60U);
    CHECK_THROWS_AS(built.timestamp = sys_seconds{-1s}, std::system_error);

    const table fields{{"sent", time}, {"count", 60}, {"never", timestamp{1ULL << 63U}}};
    CHECK(fields.get<timestamp>("sent") == timestamp{60});
    CHECK(fields.get<std::chrono::system_clock::time_point>("sent") == sys_seconds{60s});
    CHECK_FALSE(fields.get<sys_seconds>("count"));
    CHECK_FALSE(fields.get<sys_seconds>("never"));
    CHECK_FALSE(fields.get<std::chrono::system_clock::time_point>("never"));
}

TEST_CASE("properties compare like optionals") {
    const properties none;
    const properties some{.expiration = "1", .timestamp = 5, .type = "1"};
    const std::optional<std::string_view> absent;
    CHECK((absent == none.type && none.type == absent && absent != some.type));
    CHECK((none.type == none.expiration && some.type == some.expiration));
    CHECK((none.type == std::nullopt && some.type != none.type && some.type != "2"));
    CHECK((none.timestamp < some.timestamp && none.timestamp <= none.timestamp));
    CHECK((std::optional<std::uint64_t>{} >= none.timestamp && some.timestamp > 4U));
    CHECK(none.type.or_else([&] { return some.expiration; }) == "1");
    const std::string type = some.type.value_or("");
    CHECK(type == "1");
}

TEST_CASE("a table is a range, and is built from one") {
    static_assert(std::ranges::forward_range<table>);
    const table expected{{"a", 1}, {"b", 2}};
    CHECK(table{std::map<std::string, int>{{"b", 2}, {"a", 1}}} == expected);
    const std::vector<std::pair<std::string_view, int>> pairs{{"a", 1}, {"b", 2}};
    CHECK(table{pairs} == expected);
    const table rest{expected | std::views::filter([](field each) { return each.name != "a"; })};
    CHECK(rest == table{{"b", 2}});
    CHECK(rest.contains("b"));
    CHECK_FALSE(rest.view().contains("a"));

    properties sent{.headers = {{"a", 1}, {"b", 2}}};
    CHECK(sent.headers == expected);
    sent.headers = {{"b", 2}};
    CHECK(sent.headers == rest);
    sent.headers = {};
    CHECK_FALSE(sent.headers);
}

TEST_CASE("a response and the client's options take designated initialisers") {
    response answer{.body = "{}", .content_type = "application/json", .headers = {{"hops", 2}}};
    CHECK(answer.body == "{}");
    answer.body = std::string_view{"text"};
    answer.body += "s";
    CHECK(answer.body == "texts");
    answer.body = std::vector<std::uint8_t>{'a', 0};
    CHECK(answer.body == std::string{"a\0", 2});

    const client_options options{.connect = {.endpoints = {{.host = "mq"}}}, .request_wait = 5s};
    CHECK(options.connect.endpoints.at(0).host == "mq");
    CHECK(options.connect.merge_acks);
}

} // namespace
} // namespace taskwire::test::standard_types
