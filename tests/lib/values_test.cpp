#include <doctest/doctest.h>

#include <array>
#include <span>
#include <sstream>
#include <vector>

#include <taskwire/blocking.hpp>
#include <taskwire/run_options.hpp>

#include "deliveries.hpp"

/// The values that a program builds and prints: bodies, properties, deliveries and outcomes.
namespace {

using taskwire::message_properties;
using taskwire::test::delivery_with;
using status = taskwire::publish_outcome::kind;

template <class Value>
std::string printed(const Value& value) {
    std::ostringstream stream;
    stream << value;
    return stream.str();
}

std::string text_of(taskwire::body_view body) {
    return std::string{body};
}

/// A program that had its own overloads before the library did.
namespace program {

std::ostream& operator<<(std::ostream& stream, const taskwire::publish_outcome& /*outcome*/) {
    return stream << "own outcome, ";
}

template <class Enum>
    requires std::is_enum_v<Enum>
std::ostream& operator<<(std::ostream& stream, Enum /*value*/) {
    return stream << "own enumerator, ";
}

[[maybe_unused]] std::string to_string(std::error_code code) {
    return code.message();
}
static_assert(std::same_as<decltype(to_string(taskwire::errc::nacked)), std::string>);

std::string to_string(taskwire::settle_result /*result*/) {
    return "own string";
}

std::ostream& operator<<(std::ostream& stream, taskwire::table_view /*fields*/) {
    return stream << "own table, ";
}

std::string to_string(const taskwire::spec::basic::properties& /*properties*/) {
    return "own properties";
}

std::string print_fields() {
    std::ostringstream stream;
    stream << taskwire::table{} << to_string(message_properties{});
    return stream.str();
}

std::string print_all() {
    std::ostringstream stream;
    stream << taskwire::publish_outcome{} << status::nacked
           << to_string(taskwire::settle_result::sent);
    return stream.str();
}

} // namespace program

} // namespace

TEST_CASE("the version macros agree with the project's version") {
    CHECK(std::to_string(TASKWIRE_VERSION_MAJOR) + '.' + std::to_string(TASKWIRE_VERSION_MINOR) +
              '.' + std::to_string(TASKWIRE_VERSION_PATCH) ==
          PROJECT_VERSION);
}

TEST_CASE("an outcome is printed with its text, unless the program has its own overloads") {
    const taskwire::publish_outcome returned{status::returned, taskwire::reply_code::no_route,
                                             "NO_ROUTE"};
    CHECK(printed(returned.status()) == "returned");
    CHECK(printed(returned) == "returned: NO_ROUTE");
    CHECK(to_string(taskwire::publish_outcome{status::confirmed}) == "confirmed");
    CHECK(printed(static_cast<taskwire::on_cancel>(7)) == "invalid"); // NOLINT(*EnumCastOutOfRange)
    CHECK(program::print_all() == "own outcome, own enumerator, own string");
}

TEST_CASE("a table is printed in one line that is safe for a log") {
    using taskwire::decimal;
    using taskwire::table;
    const table fields{{"yes", true},
                       {"count", -7},
                       {"small", std::uint8_t{65}},
                       {"reals", taskwire::array{0.1, 0.1F, 0.1 + 0.2}},
                       {"prices", taskwire::array{decimal{2, -5}, decimal{1, 125}, decimal{0, 3}}},
                       {"time", taskwire::timestamp{60}},
                       {"nested", table{{"none", nullptr}, {"empty", table{}}}},
                       {"bytes", taskwire::table_value::bytes({"\0\xFF", 2})}};
    CHECK(printed(fields) == "{yes: true, count: -7, small: 65, "
                             "reals: [0.1, 0.1, 0.30000000000000004], prices: [-0.05, 12.5, 3], "
                             "time: 60, nested: {none: null, empty: {}}, bytes: 0x00ff}");
    CHECK(to_string(fields.view()) == printed(fields));
    const std::string expected = R"({a?b: "\"?[2J?\\"})";
    CHECK(to_string(table{{"a\nb", "\"\x1B[2J\xFF\\"}}) == expected);
}

TEST_CASE("the properties that are set are printed, unless the program has its own overloads") {
    CHECK(printed(taskwire::spec::basic::properties{}) == "{}");
    message_properties properties;
    properties.headers.append("hops", 2);
    properties.delivery_mode = taskwire::delivery_mode::persistent;
    properties.priority = 0;
    properties.timestamp = 60;
    properties.type = "";
    CHECK(printed(properties) ==
          R"({headers: {hops: 2}, delivery_mode: 2, priority: 0, timestamp: 60, type: ""})");
    CHECK(to_string(delivery_with(properties, "").properties()) == printed(properties));
    CHECK(program::print_fields() == "own table, own properties");
}

TEST_CASE("a body is text or bytes") {
    const std::string expected{"a\0\xFF", 3};
    const std::vector<std::uint8_t> bytes{'a', 0, 255};
    CHECK(text_of(bytes) == expected);
    CHECK(text_of(std::span{bytes}) == expected);
    CHECK(text_of(std::as_bytes(std::span{bytes})) == expected);
    CHECK(text_of(std::array<char, 3>{'a', '\0', '\xFF'}) == expected);
    CHECK(text_of({bytes.data(), bytes.size()}) == expected);
    CHECK(taskwire::response{bytes}.body == expected);
    CHECK(taskwire::detail::offered_body{bytes}.bytes() == expected);
    CHECK(text_of(std::vector<std::byte>{}).empty());
    static_assert(!std::convertible_to<std::vector<int>, taskwire::body_view>);
}

TEST_CASE("a body that is a char array ends with the array at the latest") {
    struct {
        char full[2] = {'a', 'b'};
        char padded[4] = "cd";
    } record;
    CHECK(text_of(record.full) == "ab");
    CHECK(text_of(record.padded) == "cd");
    CHECK(taskwire::detail::offered_body{record.full}.bytes() == "ab");
    CHECK(taskwire::response{record.full}.body == "ab");
}

TEST_CASE("URIs without TLS are refused if a parameter asks for it") {
    using taskwire::connect_options;
    for (const std::string query : {"cacertfile=ca.pem", "certfile=c.pem", "keyfile=k.pem",
                                    "verify=verify_peer", "server_name_indication=mq", "ssl=true",
                                    "SSL=1", "tls", "ssl_options=%7B%7D", "cafile=ca.pem"}) {
        CAPTURE(query);
        const std::string plain = "amqp://mq1?heartbeat=5&" + query;
        const std::string problem = "'" + query.substr(0, query.find('=')) + "' asks for TLS";
        for (const std::string& uris : {plain, "amqp://mq2," + plain})
            CHECK_THROWS_WITH(connect_options::from_uri(uris), doctest::Contains(problem.c_str()));
    }
    for (const std::string query : {"ssl=false", "ssl=0", "verify=verify_none", "heartbeat=5"})
        CHECK_FALSE(connect_options::from_uri("amqp://mq1?" + query).endpoints[0].tls);
}

TEST_CASE("a list of URIs is refused if only some of them have TLS") {
    using taskwire::connect_options;
    for (const char* uris : {"amqps://ann:secret@a,amqp://b", "amqp://a,amqps://b,amqp://c"})
        CHECK_THROWS_WITH(connect_options::from_uri(uris), doctest::Contains("mix amqps://"));
    CHECK(connect_options::from_uri("amqps://a,amqps://b").endpoints.size() == 2);
}

TEST_CASE("a connection_timeout that looks like seconds is refused") {
    using taskwire::connect_options;
    for (const char* uris :
         {"amqp://a?connection_timeout=3", "amqp://a,amqp://b?connection_timeout=99"})
        CHECK_THROWS_WITH(connect_options::from_uri(uris), doctest::Contains("in milliseconds"));
    CHECK(connect_options::from_uri("amqp://a?connection_timeout=100").connect_timeout.count() ==
          100);
}

TEST_CASE("a body is whatever a string view accepts") {
    struct convertible {
        operator std::string_view() { return text; } // NOLINT(*-member-function-const)
        std::string text = "own";
    };
    const std::string text = "text";
    CHECK(text_of({}).empty());
    CHECK(text_of("text") == text);
    CHECK(text_of({"text"}) == text);
    CHECK(text_of({text.data(), 0}).empty());
    CHECK(text_of({text.begin(), text.end()}) == text);
    CHECK(text_of(convertible{}) == "own");
}

TEST_CASE("message_properties keeps every property of a delivery that is gone") {
    const taskwire::table headers{{"customer", 7}};
    const taskwire::spec::basic::properties all{"type",        "encoding", headers,      2,    9,
                                                "correlation", "reply",    "1000",       "id", 17,
                                                "kind",        "user",     "application"};
    const message_properties kept{delivery_with(all, "")};
    CHECK(static_cast<taskwire::spec::basic::properties>(kept) == all);
    CHECK(message_properties{all} == kept);
    const message_properties none;
    CHECK(static_cast<taskwire::spec::basic::properties>(none) ==
          taskwire::spec::basic::properties{});
}

TEST_CASE("a clone outlives its delivery") {
    const auto clone = delivery_with({.message_id = "id"}, "\x01\xFF").clone();
    CHECK(clone.id() == taskwire::delivery_id{{3, 9}, 5});
    CHECK(clone.redelivered());
    CHECK(clone.consumer_tag() == "tag");
    CHECK(clone.exchange() == "in");
    CHECK(clone.routing_key() == "key");
    CHECK(clone.properties().message_id == "id");
    CHECK(std::ranges::equal(clone.body_bytes(), std::array{1, 255}));
    CHECK(taskwire::delivery{}.clone().size() == 0);
}

TEST_CASE("a moved-from delivery shows the bytes of its new owner") {
    auto message = delivery_with({.type = "order"}, "body");
    const auto& source = message;
    const auto owner = std::move(message);
    CHECK(source.body() == "body"); // NOLINT(clang-analyzer-cplusplus.Move)
    CHECK(source.routing_key() == "key");
    CHECK(source.properties() == owner.properties());
}

TEST_CASE("forwarding drops what applied only to the last queue") {
    const taskwire::table headers{{"CC", taskwire::array{"audit"}}, {"x-delivery-count", 3},
                                  {"x-acquired-count", 4},          {"x-stream-offset", 5},
                                  {"taskwire-sequence", 6},         {"customer", 7}};
    const auto message =
        delivery_with({.headers = headers, .type = "order", .user_id = "shop"}, "");
    message_properties expected;
    expected.type = "order";
    expected.headers.append("customer", 7);
    CHECK(message_properties::for_forwarding(message) == expected);
    CHECK(message_properties{message}.headers == headers);
}

TEST_CASE("a delivery is built from the reply to basic.get") {
    const taskwire::spec::basic::get_ok method{.delivery_tag = 7, .routing_key = "q"};
    const taskwire::delivery message{{}, method, taskwire::proto::content{}};
    CHECK(message.delivery_tag() == 7);
    CHECK(message.routing_key() == "q");
}

TEST_CASE("later URIs of a list may omit the login and the vhost, but not change them") {
    const auto with_second = [](const std::string& uri) {
        return taskwire::connect_options::from_uri("amqp://ann:secret@a/shop," + uri);
    };
    for (const char* uri : {"amqp://b", "amqp://ann:secret@b/shop"})
        CHECK(with_second(uri).endpoints.size() == 2);
    for (const char* uri : {"amqp://bob:secret@b", "amqp://ann:other@b", "amqp://b/other"})
        CHECK_THROWS_AS(with_second(uri), std::system_error);
}
