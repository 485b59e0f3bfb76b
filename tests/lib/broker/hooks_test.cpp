#include <doctest/doctest.h>

#include <asio/co_spawn.hpp>
#include <asio/experimental/as_tuple.hpp>

#include <taskwire/trace_context.hpp>

#include "serving.hpp"

/// Reasons, the log, counters and traces.
namespace taskwire::test {
namespace {

constexpr spec::queue::declare missing_queue{.queue = "mis\x1bsing", .passive = true};
constexpr std::string_view missing_text = "NOT_FOUND - no queue 'mis?sing' in vhost '/'";

asio::awaitable<void> await_reasons(channel on) {
    const std::string_view name =
        (co_await on.request(spec::queue::declare{.exclusive = true}))->queue;
    const auto [none, same] = co_await on.request(
        spec::queue::declare{.queue = name, .passive = true}, with_reason(asio::use_awaitable));
    CHECK(!none);
    CHECK(same->queue == name);
    const auto [what, nothing] = co_await on.request(
        missing_queue, with_reason(asio::experimental::as_tuple(asio::use_awaitable)));
    CHECK(describe(what) == missing_text);
}

TEST_SUITE("hooks") {
    TEST_CASE("every token can have the broker's text") {
        mailbox told;
        on_broker with;
        const auto on = with.open_channel();
        take(asio::co_spawn(with.client.executor(), await_reasons(on), use_future));
        CHECK(describe(std::get<0>(take(on.request(missing_queue, with_reason(use_future))))) ==
              missing_text);
        asio::post(on.get_executor(), [&] {
            on.publish({}, {}, "",
                       with_reason([&](const failure& what) { told.put(describe(what)); }));
        });
        CHECK(told.next() == missing_text);
    }

    TEST_CASE("what has ended tells why") {
        serving with;
        const auto ends = [](const auto& handle) {
            CHECK(!handle.reason());
            failure_of(handle.request(missing_queue, use_future));
            CHECK(handle.reason().value_or(close_reason{}).text == missing_text);
        };
        ends(with.open_channel());
        ends(with.open_publisher());
        ends(with.consume(with.queue));
        CHECK(!with.near.reason());
        take(with.open_channel().publish({.immediate = true}, {}, "x", use_future));
        take(with.near.wait_closed(use_future));
        CHECK(with.near.reason().value_or(close_reason{}).code == reply_code::not_implemented);
    }

    TEST_CASE("a queue's name is kept until enough others have come") {
        detail::kept_names names;
        names.set_count(3);
        const std::weak_ptr often = names.keep("often");
        const std::weak_ptr once = names.keep("once");
        for (int i = 1; i <= 12; ++i) {
            names.keep(std::to_string(i));
            CHECK(!often.expired());
            if (i % 3 == 0)
                names.keep("often");
        }
        CHECK(once.expired());
    }

    TEST_CASE("the log tells a client's life") {
        mailbox lines;
        auto options = shared_broker();
        options.protocol.connection_name = "shop\n";
        options.on_log = [&](log_level level, std::string_view what, std::string_view who) {
            lines.put(
                std::string{who}.append("|").append(to_string(level)).append("|").append(what));
        };
        const auto who = "shop? " + to_string(options.endpoints.front());
        restored with{options};
        CHECK(lines.next() == who + "|debug|connecting");
        CHECK(lines.next() == who + "|info|connected");
        failure_of(with.near.request(missing_queue, use_future));
        CHECK(lines.next() ==
              who + " channel 1|warning|NOT_FOUND - no queue 'mis?sing' in vhost '/'");
        with.confirm("nowhere", "no line for this");
        with.lose();
        CHECK(lines.next() == who + "|error|NOT_IMPLEMENTED - immediate=true");
        while (!lines.next().starts_with(who + "|info|restored after ")) {
        }
        CHECK(!with.near.reason());
        take(with.near.close(use_future));
        CHECK(lines.next() == who + "|info|closed");
        CHECK(with.near.reason());
    }

    TEST_CASE("counters go on over connections") {
        restored with{shared_broker()};
        const table two{{"x-max-length", 2}, {"x-overflow", "reject-publish"}};
        const auto queue = take(with.near.request(
            spec::queue::declare{.exclusive = true, .arguments = two}, use_future));
        const auto to = take(with.near.open_publisher({}, use_future));
        const std::string body(100'000, 'x');
        const std::string too_long(256, 'q');
        for (const std::string_view key : {queue->queue, queue->queue, queue->queue,
                                           std::string_view{"nowhere"}, std::string_view{too_long}})
            take(to.publish({.routing_key = key, .mandatory = true}, {}, body, use_future));
        const auto from = take(with.near.open_consumer(queue->queue, {}, use_future));
        take(from.ack(take(from.next(use_future)), use_future));
        take(from.next(use_future));
        std::promise<std::future<counters>> reading;
        asio::post(to.get_executor(), [&] {
            to.publish({.mandatory = false}, {}, "x", use_future);
            reading.set_value(with.near.read_counters(use_future));
        });
        const auto all = take(take(reading.get_future()));
        using numbers = std::vector<std::uint64_t>;
        CHECK(numbers{all.confirmed, all.returned, all.nacked, all.unknown, all.refused} ==
              numbers{2, 1, 1, 0, 1});
        CHECK(numbers{all.published, all.in_flight, all.delivered, all.unacknowledged} ==
              numbers{5, 1, 2, 1});
        CHECK(numbers{all.bytes_sent / 10'000, all.bytes_received / 10'000} == numbers{40, 30});
        with.lose();
        with.seen.recovered();
        const auto later = take(with.near.read_counters(use_future));
        CHECK(numbers{later.reconnects, later.published, later.unacknowledged} == numbers{1, 6, 0});
    }

    TEST_CASE("a trace context goes out and comes in") {
        trace_context out;
        out.trace_id = {0x4b, 0xf9};
        out.parent_id.back() = 0x0a;
        out.flags = 1;
        out.state = "a=b";
        const std::string ids = "-4bf90000000000000000000000000000-000000000000000a";
        const auto headers = out.inject(table{{"traceparent", "old"}, {"own", 1}});
        CHECK((headers ==
               table{{"own", 1}, {"traceparent", "00" + ids + "-01"}, {"tracestate", "a=b"}}));
        serving with;
        take(with.open_publisher().publish({.routing_key = with.queue}, {.headers = headers}, "x",
                                           use_future));
        const auto from = with.consume(with.queue);
        const auto in =
            trace_context::extract(take(from.next(use_future)).headers()).value_or(trace_context{});
        CHECK((in.trace_id == out.trace_id && in.parent_id == out.parent_id));
        CHECK((in.is_sampled() && in.state == "a=b"));
        CHECK(trace_context::parse("01" + ids + "-00-more"));
        for (const auto& bad :
             {std::string{}, "00" + ids, "00" + ids + "-01-", "ff" + ids + "-01",
              "00" + ids + "-0A", "01" + ids + "-011", trace_context{}.traceparent()})
            CHECK_MESSAGE(!trace_context::parse(bad), bad);
        CHECK(trace_context{}.inject().empty());
    }
}

} // namespace
} // namespace taskwire::test
