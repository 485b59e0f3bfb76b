#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>
#include <limits>
#include <string>

#include <taskwire/table.hpp>

/// C++ values on their way into a table, and out of it.
namespace taskwire {

using namespace std::chrono_literals;

TEST_CASE("an array is empty until it has an element") {
    array names;
    CHECK(names.view().empty());
    names.append("a");
    CHECK_FALSE(names.view().empty());
}

TEST_CASE("sizes and durations are sent as the signed integers that RabbitMQ reads") {
    CHECK(table{{"n", std::uint64_t{7}}} == table{{"n", std::int64_t{7}}});
    CHECK(table{{"n", 7ULL}} == table{{"n", 7UL}});
    CHECK(table{{"n", 7LL}} == table{{"n", std::int64_t{7}}});
    CHECK(table{{"n", sizeof(char)}}.get<std::size_t>("n") == 1U);
    CHECK(table{{"ttl", 2min}} == table{{"ttl", std::int64_t{120'000}}});
    CHECK(table{{"ttl", 1.5s}}.get<int>("ttl") == 1'500);
    CHECK(table{{"ttl", 1us}}.get<int>("ttl") == 1); // a TTL of 0 would drop the message
    CHECK_THROWS_AS(table_value{std::chrono::seconds::max()}, std::system_error);
    CHECK(table{{"ttl", 0}}.get<std::chrono::duration<unsigned>>("ttl").has_value());
    constexpr std::uint64_t largest = std::numeric_limits<std::int64_t>::max();
    CHECK(table{{"n", largest}}.get<std::uint64_t>("n") == largest);
    CHECK_THROWS_WITH_AS(table_value{largest + 1}, doctest::Contains("9223372036854775808"),
                         std::system_error);
}

TEST_CASE("a typed lookup converts a value of the right kind") {
    const table nested{{"inner", true}};
    const table fields{{"count", std::int16_t{300}}, {"ratio", 0.5F},       {"text", "abc"},
                       {"nested", nested},           {"list", array{1, 2}}, {"time", timestamp{9}},
                       {"price", decimal{2, 150}}};
    CHECK(fields.get<long>("count") == 300);
    CHECK(fields.get<double>("count") == 300.0);
    CHECK(fields.get<double>("ratio") == 0.5);
    CHECK((fields.get<std::chrono::milliseconds>("count") == 300ms));
    CHECK(fields.get<std::string>("text") == "abc");
    CHECK(fields.get<std::string_view>("text") == "abc");
    CHECK(fields.get<table_view>("nested").value().get<bool>("inner") == true);
    CHECK(fields.get<array_view>("list").has_value());
    CHECK(fields.get<timestamp>("time") == timestamp{9});
    CHECK(fields.get<decimal>("price") == decimal{2, 150});
}

TEST_CASE("a number that is too large for a float does not fit") {
    const table fields{{"large", 1e300}, {"negative", -1e300}, {"small", 0.5}};
    CHECK_FALSE(fields.get<float>("large").has_value());
    CHECK_FALSE(fields.get<float>("negative").has_value());
    CHECK(fields.get<double>("large") == 1e300);
    CHECK(fields.get<float>("small") == 0.5F);
}

TEST_CASE("a typed lookup returns nothing for what is absent, of another kind, or out of range") {
    const table fields{{"count", 300},
                       {"negative", -1},
                       {"ratio", 0.5},
                       {"digits", "12"},
                       {"huge", std::numeric_limits<std::int64_t>::max()}};
    CHECK_FALSE(fields.get<int>("absent"));
    CHECK_FALSE(fields.get<int>("digits"));
    CHECK_FALSE(fields.get<int>("ratio"));
    CHECK_FALSE(fields.get<std::string>("count"));
    CHECK_FALSE(fields.get<bool>("count"));
    CHECK_FALSE(fields.get<std::uint8_t>("count"));
    CHECK_FALSE(fields.get<std::uint64_t>("negative"));
    CHECK_FALSE(fields.get<int>("huge"));
    CHECK_FALSE(fields.get<std::chrono::nanoseconds>("huge").has_value());
}

TEST_CASE("a table is assigned from a view, also of itself, or from braces") {
    const table source{{"a", 1}};
    table copy;
    copy = source.view();
    copy = copy.view();
    CHECK(copy == source);
    copy = {};
    CHECK(copy.empty());
    copy = {{"a", 1}};
    CHECK(copy == source);
}

} // namespace taskwire
