/// What main 5bfd1a2d added that needs no I/O: bodies, properties, typed fields, printing, options
/// and members of machines.
#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <sstream>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <taskwire/body_view.hpp>
#include <taskwire/client_options.hpp>
#include <taskwire/consumer_options.hpp>
#include <taskwire/lifetime.hpp>
#include <taskwire/message_properties.hpp>
#include <taskwire/proto/channel.hpp>
#include <taskwire/proto/subscription.hpp>
#include <taskwire/proto/topology.hpp>
#include <taskwire/publish_outcome.hpp>
#include <taskwire/run_options.hpp>
#include <taskwire/settle_result.hpp>
#include <taskwire/task.hpp>
#include <taskwire/version.hpp>

#if !defined(TASKWIRE_VERSION_MAJOR) || !defined(TASKWIRE_VERSION_PATCH) ||                        \
    (TASKWIRE_VERSION_MAJOR == 0 && TASKWIRE_VERSION_MINOR < 5)
#error "the preprocessor must be able to compare the version"
#endif
#if !defined(TASKWIRE_LIFETIMEBOUND) || !defined(TASKWIRE_OWNER) || !defined(TASKWIRE_VIEW)
#error "lifetime.hpp must define its attributes"
#endif

// Programs declare these without their headers, so neither may become an alias.
namespace taskwire {
class body_view;
class message_properties;
} // namespace taskwire

// Outside `taskwire`, as in a program: only the argument leads to the library's overloads.
namespace v6_program {
namespace {

template <class Value>
bool prints_as(const Value& value, std::string_view expected) {
    std::ostringstream stream;
    stream << value;
    return stream.str() == expected && to_string(value) == expected;
}

} // namespace
} // namespace v6_program

namespace taskwire::v6_values {
namespace {

using namespace std::chrono_literals;
using v6_program::prints_as;

static_assert(std::semiregular<body_view> && std::regular<message_properties>);

TEST_CASE("v6: a body is text or bytes") {
    const std::string text = "ab";
    const std::vector<std::uint8_t> octets{'a', 'b'};
    const std::vector<char> letters{'a', 'b'};
    const std::array bytes{std::byte{'a'}, std::byte{'b'}};
    const auto is_ab = [](body_view body) { return std::string_view{body} == "ab"; };
    CHECK((is_ab("ab") && is_ab(text) && is_ab(std::string_view{text})));
    CHECK((is_ab(octets) && is_ab(letters) && is_ab(bytes) && is_ab(std::span{bytes})));
    CHECK((is_ab({"abc", 2}) && is_ab({bytes.data(), 2}) && is_ab({text.begin(), text.end()})));
    CHECK(std::string_view{body_view{}}.empty());
    CHECK(response{octets}.body == "ab");
}

TEST_CASE("v6: properties that own their strings, and copies of a delivery") {
    message_properties properties;
    const spec::basic::properties unset = properties;
    CHECK((!unset.headers && !unset.delivery_mode));
    properties.content_type = "text/plain";
    properties.content_encoding = "gzip";
    properties.headers.append("hops", 1);
    properties.delivery_mode = delivery_mode::persistent;
    properties.priority = std::uint8_t{3};
    properties.correlation_id = "c-1";
    properties.reply_to = "replies";
    properties.expiration = "4";
    properties.message_id = "m-1";
    properties.timestamp = 5U;
    properties.type = "mail";
    properties.user_id = "ann";
    properties.app_id = "shop";
    const spec::basic::properties view = properties;
    CHECK((view.message_id == "m-1" && message_properties{view} == properties));

    const delivery original{{},
                            spec::basic::deliver{.delivery_tag = 7},
                            {.properties = view, .property_list = {}, .body = "ab"}};
    const delivery copy = original.clone();
    CHECK((copy.delivery_tag() == 7 && message_properties{copy} == properties));
    const std::span<const std::uint8_t> bytes = copy.body_bytes();
    CHECK((bytes.size() == 2 && bytes[1] == 'b'));
}

TEST_CASE("v6: sizes and durations in a table") {
    const table written{{"a", 1UL}, {"b", 2ULL}, {"x-message-ttl", 5min}, {"c", 1us}};
    const table expected{{"a", 1LL}, {"b", 2LL}, {"x-message-ttl", 300'000LL}, {"c", 1LL}};
    CHECK((written == expected));
    CHECK_THROWS_AS(table{}.append("a", 1ULL << 63U), std::system_error);
    table copy;
    copy = written.view();
    CHECK((copy == written));
    copy = {};
    CHECK(copy.empty());
}

TEST_CASE("v6: fields by their C++ type") {
    const table fields{{"flag", true},           {"number", 1'500},      {"text", "a"},
                       {"price", decimal{2, 3}}, {"time", timestamp{4}}, {"table", table{}},
                       {"array", array{}}};
    CHECK((fields.get<bool>("flag") == true && fields.view().get<int>("number") == 1'500));
    CHECK((fields.find("number")->as<double>() == 1'500.0));
    CHECK((fields.get<std::chrono::seconds>("number") == 1s));
    CHECK((fields.get<std::string>("text") == "a" && fields.get<std::string_view>("text") == "a"));
    CHECK((fields.get<decimal>("price") == decimal{2, 3}));
    CHECK((fields.get<timestamp>("time") == timestamp{4}));
    CHECK((fields.get<table_view>("table") && fields.get<array_view>("array")));
    CHECK_FALSE(
        (fields.get<int>("none") || fields.get<int>("text") || fields.get<std::uint8_t>("number")));
}

TEST_CASE("v6: each enumeration prints the names of its enumerators") {
    CHECK(prints_as(errc::dial_failed, "dial_failed"));
    CHECK(prints_as(field_kind::long_string, "long_string"));
    CHECK(prints_as(frame_type::heartbeat, "heartbeat"));
    CHECK(prints_as(log_level::error, "error"));
    CHECK(prints_as(on_cancel::consume_again, "consume_again"));
    CHECK(prints_as(on_drain::finish_started, "finish_started"));
    CHECK(prints_as(on_loss::publish_again, "publish_again"));
    CHECK(prints_as(on_overflow::stop_reading, "stop_reading"));
    CHECK(prints_as(on_throw::reject, "reject"));
    CHECK(prints_as(queue_type::classic, "classic"));
    CHECK(prints_as(settle_result::stale, "stale"));
    CHECK(prints_as(proto::channel_mode::transaction, "transaction"));
    CHECK(prints_as(proto::channel_state::closed, "closed"));
    CHECK(prints_as(proto::connection_state::closed, "closed"));
    CHECK(prints_as(proto::interruption::gone, "gone"));
    CHECK(prints_as(proto::legality::channel_error, "channel_error"));
    CHECK(prints_as(proto::outcome::refused, "refused"));
    CHECK(prints_as(proto::recovery_state::ended, "ended"));
    CHECK(prints_as(proto::subscription::aim::end, "end"));
    CHECK(prints_as(proto::subscription::state::waiting, "waiting"));
    CHECK(prints_as(proto::subscription::step::cancel, "cancel"));
    CHECK(prints_as(reply_code::not_found, spec::to_string(reply_code::not_found)));
}

TEST_CASE("v6: the status of an outcome") {
    const publish_outcome outcome{proto::outcome::returned, reply_code::no_route, "NO_ROUTE"};
    CHECK(outcome.status() == proto::outcome::returned);
    const std::string line = to_string(outcome);
    CHECK((line.starts_with("returned") && prints_as(outcome, line)));
    CHECK(prints_as(publish_outcome{proto::outcome::confirmed}, "confirmed"));
}

TEST_CASE("v6: options and reasons keep their members in order") {
    const work_queue_options queue{true, queue_type::classic, 1s, 2, 3, queue_type::quorum};
    CHECK(queue.reply_queue_type == queue_type::quorum);
    CHECK(work_queue_options{}.reply_queue_type == queue_type::classic);
    const close_reason reason{errc::connection_lost, "text", false, {}, "host:5672"};
    CHECK(reason.endpoint == "host:5672");
    CHECK((client_options{}.request_wait == 0ms));
}

TEST_CASE("v6: a replay declares a queue again that a consumer finds missing") {
    proto::topology record;
    const std::string declared =
        proto::encode_method(spec::queue::declare_ok{.queue = "q"}).arguments;
    record.note({.number = 1, .epoch = 1},
                proto::encode_method(spec::queue::declare{.queue = "q", .auto_delete = true}),
                declared);
    record.consumer_began("q");
    record.set_exchange_guards(true);
    record.begin_replay();
    REQUIRE(record.next_step());
    record.step_succeeded(declared);
    CHECK(record.consumer_refused(
        "q", {reply_code::not_found, "NOT_FOUND - no queue 'q' in vhost '/'", true, {}}));
    CHECK((record.next_step().value().id == spec::queue::declare::id));
    record.step_succeeded(declared);
    record.consumer_restored("q");
    CHECK_FALSE(record.next_step());
}

} // namespace
} // namespace taskwire::v6_values
