#include <producer/common_json.hpp>

#include <doctest/doctest.h>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <random>
#include <string>
#include <vector>

namespace {

/// Writes the events of either reader down.
struct event_list {
    std::string text;

    bool note(char kind, const auto& value) {
        text += fmt::format("{}({})", kind, value);
        return true;
    }
    bool null() { return note('n', ""); }
    bool boolean(bool value) { return note('b', value); }
    bool number_integer(std::int64_t value) { return note('i', value); }
    bool number_unsigned(std::uint64_t value) { return note('u', value); }
    bool number_float(double, std::string_view value) { return note('f', value); }
    bool string(std::string_view value) { return note('s', value); }
    bool key(std::string_view name) { return note('k', name); }
    bool start_object(std::size_t) { return note('{', ""); }
    bool end_object() { return note('}', ""); }
    bool start_array(std::size_t) { return note('[', ""); }
    bool end_array() { return note(']', ""); }
    static bool binary(const auto&) { return false; }
    static bool parse_error(const auto&...) { return false; }
};

/// False if it gives up. The line lies in memory of its exact size, for the address sanitizer.
bool is_read_as_by_nlohmann(const std::string& line) {
    const std::vector<char> exact(line.begin(), line.end());
    const char* at = exact.data();
    event_list ours;
    if (!taskwire::tools::producer::common_json(at, at + exact.size(), ours).read())
        return false;
    CAPTURE(line);
    event_list theirs;
    REQUIRE(nlohmann::json::sax_parse(line, &theirs));
    REQUIRE(ours.text == theirs.text);
    return true;
}

constexpr const char* common_line =
    R"( {"body":"more than sixteen plain bytes, ö€😀 \"\\\/\b\f\n\r\t.", "\n" : [ 0,-0,10,)"
    R"(-9223372036854775808,18446744073709551615,true,false,null,{},[],{"":""}]} )";

} // namespace

TEST_CASE("common JSON: with any byte at any place it reads as nlohmann-json, or gives up" *
          doctest::test_suite("exhaustive")) {
    const std::string good = common_line;
    REQUIRE(is_read_as_by_nlohmann(good));
    int taken = 0;
    for (std::size_t at = 0; at < good.size(); ++at)
        for (int byte = 0; byte < 256; ++byte)
            for (const std::size_t count : {0U, 1U, 999U}) {
                const auto line = std::string(good).replace(at, count, 1, static_cast<char>(byte));
                taken += is_read_as_by_nlohmann(line) ? 1 : 0;
            }
    CHECK(taken > 5'000);
}

TEST_CASE("common JSON: likewise with pieces of a line in other places" *
          doctest::test_suite("exhaustive")) {
    const std::string good = common_line;
    std::mt19937 roll(1);
    int taken = 0;
    for (int turn = 0; turn < 100'000; ++turn) {
        const auto piece = good.substr(roll() % good.size(), roll() % 8);
        const auto line = std::string(good).replace(roll() % good.size(), roll() % 8, piece);
        taken += is_read_as_by_nlohmann(line) ? 1 : 0;
    }
    CHECK(taken > 5'000);
}
