/// What main 1ac890dd added that needs no I/O: options, enumerators, forwarded properties, fields
/// of tables, and queries of the topology.
#include <doctest/doctest.h>

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <taskwire/connect_options.hpp>
#include <taskwire/consumer_options.hpp>
#include <taskwire/loop_client.hpp>
#include <taskwire/message_properties.hpp>
#include <taskwire/proto/topology.hpp>
#include <taskwire/run_options.hpp>
#include <taskwire/testing.hpp>

// Programs declare this without its header, so it keeps its underlying type.
namespace taskwire {
enum class on_close;
} // namespace taskwire

namespace taskwire::v7_values {
namespace {

using namespace std::chrono_literals;

static_assert(static_cast<int>(on_close::automatic) == 0 &&
              static_cast<int>(on_close::keep_attempts) == 1 &&
              static_cast<int>(on_close::keep_order) == 2 &&
              static_cast<int>(on_close::plain) == 3);
static_assert(static_cast<int>(on_throw::requeue_uncounted) == 2);
static_assert(static_cast<int>(errc::handler_failed) == 57);
static_assert(std::is_convertible_v<const wchar_t*, table_value>); // deprecated, but it compiles

TEST_CASE("v7: the names of the new enumerators") {
    CHECK(to_string(on_close::automatic) == "automatic");
    CHECK(to_string(on_close::keep_attempts) == "keep_attempts");
    CHECK(to_string(on_close::keep_order) == "keep_order");
    CHECK(to_string(on_close::plain) == "plain");
    CHECK(to_string(on_throw::requeue_uncounted) == "requeue_uncounted");
    CHECK(to_string(errc::handler_failed) == "handler_failed");
}

TEST_CASE("v7: options keep their members in order, and their defaults") {
    const consumer_options consuming{1,
                                     false,
                                     false,
                                     false,
                                     "",
                                     {},
                                     2,
                                     3,
                                     on_overflow::close_channel,
                                     on_cancel::end,
                                     true,
                                     4ms,
                                     5ms,
                                     false,
                                     on_close::plain};
    CHECK(consuming.on_close == on_close::plain);
    CHECK(consumer_options{}.on_close == on_close::automatic);

    const loop_options loop{{}, {}, {}, {}, 1s, 2, 3ms, on_throw::reject, 4ms};
    CHECK((loop.on_throw == on_throw::reject && loop.requeue_pause == 4ms));
    const loop_options defaults;
    CHECK((defaults.on_throw == std::nullopt &&
           defaults.requeue_pause == run_options{}.requeue_pause));

    connect_options connecting;
    CHECK(std::exchange(connecting.merge_acks, false));
}

TEST_CASE("v7: forwarded properties lack what applies only to the way here") {
    const table headers{{"CC", array{}},         {"BCC", array{}},        {"taskwire-sequence", 1},
                        {"x-delivery-count", 2}, {"x-acquired-count", 3}, {"x-stream-offset", 4},
                        {"colour", "red"}};
    const delivery message =
        testing::make_delivery("a", {.headers = headers, .message_id = "m-1", .user_id = "ann"});
    const message_properties forwarded = message_properties::for_forwarding(message);
    CHECK((forwarded.headers == table{{"colour", "red"}}));
    CHECK((forwarded.message_id == "m-1" && !forwarded.user_id));
    const message_properties exact{message};
    CHECK((exact.headers == headers && exact.user_id == "ann"));
}

TEST_CASE("v7: a moved-from delivery shows its body while the new owner lives") {
    delivery message = testing::make_delivery("tea", {}, "orders");
    const delivery owner = std::move(message);
    // NOLINTNEXTLINE(bugprone-use-after-move,clang-analyzer-cplusplus.Move)
    CHECK((message.body() == "tea" && message.routing_key() == "orders" && owner.body() == "tea"));
}

TEST_CASE("v7: UTF-8 strings and ages in a table") {
    const table texts{
        {"a", u8"tea"}, {"b", std::u8string{u8"tea"}}, {"c", std::u8string_view{u8"tea"}}};
    CHECK((texts == table{{"a", "tea"}, {"b", "tea"}, {"c", "tea"}}));
    const table ages{{"x-max-age", 1h}, {"x-stream-offset", 1'001ms}};
    CHECK((ages == table{{"x-max-age", "3600s"}, {"x-stream-offset", "2s"}}));
    CHECK((table{{"x-stream-offset", 0s}} == table{{"x-stream-offset", "next"}}));
    CHECK(table{{"x-stream-offset", 5}}.get<int>("x-stream-offset") == 5);
}

TEST_CASE("v7: the topology returns a declaration and its temporary queues") {
    proto::topology record;
    const auto declare = [&](const spec::queue::declare& method, std::string_view name) {
        record.note({.number = 1, .epoch = 1}, proto::encode_method(method),
                    proto::encode_method(spec::queue::declare_ok{.queue = name}).arguments);
    };
    declare({.queue = "jobs", .durable = true}, "jobs");
    declare({.exclusive = true}, "amq.gen-1");
    const std::optional<spec::queue::declare> jobs = record.declaration_of("jobs");
    CHECK((jobs.value().durable && !record.declaration_of("none")));
    CHECK((record.temporary_queues() == std::vector<std::string>{"amq.gen-1"}));
    CHECK(record.unguarded_exchange().empty());
}

} // namespace
} // namespace taskwire::v7_values
