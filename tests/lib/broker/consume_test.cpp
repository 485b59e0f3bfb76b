#include <doctest/doctest.h>

#include <set>

#include "restored.hpp"

using namespace taskwire;
using namespace taskwire::test;
namespace q = spec::queue;
namespace b = spec::basic;

namespace {

void fill(on_broker& with, std::string_view queue, int count) {
    const auto to = with.open_publisher();
    for (int i = 1; i <= count; ++i)
        REQUIRE(take(to.publish({.routing_key = queue}, {}, std::to_string(i), use_future))
                    .confirmed());
}

} // namespace

TEST_SUITE("consume") {
    TEST_CASE("bodies of every critical size go through the broker, byte for byte") {
        constexpr std::size_t frame_max = 131'072; // the broker's default, and ours
        on_broker with;
        const auto queue = with.new_queue();
        const auto to = with.open_publisher();
        const auto from = with.consume(queue);
        for (const std::size_t size : {std::size_t{0}, std::size_t{1}, frame_max - 8, frame_max - 7,
                                       2 * (frame_max - 8), std::size_t{10} << 20U}) {
            CAPTURE(size);
            std::string body(size, '\0');
            std::uint32_t state = 1;
            for (auto& each : body) {
                state = state * 1'664'525U + 1'013'904'223U;
                each = static_cast<char>(state >> 24U);
            }
            auto outcome = to.publish({.routing_key = queue}, {}, body, use_future);
            const auto message = take(from.next(use_future));
            CHECK(message.body().size() == size);
            CHECK((message.body() == body));
            CHECK(take(from.ack(message, use_future)) == settle_result::sent);
            CHECK(take(std::move(outcome)).confirmed());
        }
        CHECK(with.count(queue) == 0);
    }

    TEST_CASE("consumers that share a channel end one by one, or with the channel") {
        on_broker with;
        const auto queue = with.new_queue();
        const auto on = with.open_channel();
        std::vector<consumer> all(4);
        for (consumer& each : all)
            each = take(consumer::open_no_ack(on, queue, use_future));
        fill(with, queue, 4);
        std::set<std::string> bodies;
        for (const consumer& each : all)
            bodies.emplace(take(each.next(use_future)).body());
        CHECK(bodies.size() == 4);

        all.pop_back();
        take(all.back().cancel(use_future));
        const q::declare question{.queue = queue, .passive = true};
        CHECK(take(on.request(question, use_future))->consumer_count == 2);

        CHECK_THROWS(take(consumer::open_no_ack(on, queue + "-missing", use_future)));
        for (const consumer& each : {all[0], all[1]}) {
            CHECK_THROWS(take(each.next(use_future)));
            CHECK(each.reason().value_or(close_reason{}).code == reply_code::not_found);
        }
        CHECK(with.count(queue) == 0);
    }

    TEST_CASE("properties come back as they went") {
        on_broker with;
        const auto queue = with.new_queue();
        table headers; // in the order in which RabbitMQ 4 sorts them
        headers.append("x-number", std::int64_t{-7});
        headers.append("x-text", "text");
        const b::properties sent{.content_type = "text/plain",
                                 .content_encoding = "identity",
                                 .headers = headers,
                                 .delivery_mode = std::uint8_t{2},
                                 .priority = std::uint8_t{3},
                                 .correlation_id = "c",
                                 .reply_to = "r",
                                 .expiration = "60000",
                                 .message_id = "m",
                                 .timestamp = std::uint64_t{1'700'000'000},
                                 .type = "t",
                                 .user_id = "guest",
                                 .app_id = "a"};
        const auto to = with.open_publisher();
        CHECK(take(to.publish({.routing_key = queue, .mandatory = false}, sent, "x", use_future))
                  .confirmed());
        const auto from = with.consume(queue);
        const auto message = take(from.next(use_future));
        CHECK((message.properties() == sent));
    }

    TEST_CASE("an ack twice is a typed result and never reaches the wire") {
        on_broker with;
        const auto queue = with.new_queue();
        fill(with, queue, 2);
        const auto from = with.consume(queue);
        const auto one = take(from.next(use_future));
        CHECK(take(from.ack(one, use_future)) == settle_result::sent);
        CHECK(take(from.ack(one, use_future)) == settle_result::unknown);
        CHECK(take(from.reject(one, true, use_future)) == settle_result::unknown);
        // The broker answers a second settlement with 406 and closes the channel: ours is still
        // open.
        take(from.request(q::declare{.queue = queue, .passive = true}, use_future));
        const auto two = take(from.next(use_future));
        CHECK(two.body() == "2");
        CHECK(take(from.ack(two, use_future)) == settle_result::sent);
        take(from.request(q::declare{.queue = queue, .passive = true}, use_future));
    }

    TEST_CASE("an ack for a delivery of a closed channel never reaches the wire") {
        on_broker with;
        const auto queue = with.new_queue();
        fill(with, queue, 1);
        const auto from = with.consume(queue);
        const auto old = take(from.next(use_future));
        const auto number = old.channel().number;
        take(from.close(use_future));
        CHECK(take(from.ack(old, use_future)) == settle_result::stale);

        // The same channel number again, with the same tag outstanding: a stale ack that reached
        // the broker would settle this delivery, and the broker would answer the next one with 406.
        const auto again = with.consume(queue);
        const auto fresh = take(again.next(use_future));
        REQUIRE(fresh.channel().number == number);
        REQUIRE(fresh.delivery_tag() == old.delivery_tag());
        CHECK(fresh.redelivered());
        CHECK(take(again.ack(old, use_future)) == settle_result::stale);
        CHECK(take(from.ack(old, use_future)) == settle_result::stale);
        take(again.request(q::declare{.queue = queue, .passive = true}, use_future));
        take(again.close(use_future));
        CHECK(with.count(queue) == 1); // still there: nothing was acknowledged
    }

    TEST_CASE("a prefetch of one is honoured") {
        on_broker with;
        const auto queue = with.new_queue();
        fill(with, queue, 3);
        const auto from = with.consume(queue, {.prefetch_count = 1});
        const auto one = take(from.next(use_future));
        auto next = from.next(use_future);
        CHECK(with.count(queue) == 2);
        CHECK(!is_ready(next));
        take(from.ack(one, use_future));
        const auto two = take(std::move(next));
        CHECK(two.body() == "2");
        CHECK(with.count(queue) == 1);
    }

    TEST_CASE("a prefetch of three brings three") {
        on_broker with;
        const auto queue = with.new_queue();
        fill(with, queue, 5);
        const auto from = with.consume(queue, {.prefetch_count = 3});
        for (const char* body : {"1", "2", "3"})
            CHECK(take(from.next(use_future)).body() == body);
        CHECK(with.count(queue) == 2);
    }

    TEST_CASE("deleting the queue ends the consumer") {
        on_broker with;
        const auto queue = with.new_queue();
        const auto from = with.consume(queue);
        auto next = from.next(use_future);
        const auto channel = with.open_channel();
        take(channel.request(q::delete_{.queue = queue}, use_future));
        CHECK(failure_of(std::move(next)).code() == errc::consumer_cancelled);
        take(from.close(use_future));
    }

    TEST_CASE("what a deleted queue had delivered is stale, and the channel lives") {
        on_broker with;
        const auto queue = with.new_queue();
        fill(with, queue, 1);
        const auto from = with.consume(queue);
        const auto message = take(from.next(use_future));
        auto next = from.next(use_future);
        take(with.open_channel().request(q::delete_{.queue = queue}, use_future));
        CHECK(failure_of(std::move(next)).code() == errc::consumer_cancelled);
        CHECK(take(from.ack(message, use_future)) == settle_result::stale);
        // The broker accepts a needless requeue and cancel.
        take(from.request(q::declare{.exclusive = true}, use_future));
    }

    TEST_CASE("a stream is read from its first message") {
        on_broker with;
        const auto on = with.open_channel();
        const table kind{{"x-queue-type", "stream"}};
        const std::string queue = "taskwire.stream";
        take(
            on.request(q::declare{.queue = queue, .durable = true, .arguments = kind}, use_future));
        fill(with, queue, 3);
        const table first{{"x-stream-offset", "first"}};
        const auto from = with.consume(queue, {.arguments = first});
        for (const char* body : {"1", "2", "3"}) {
            const auto message = take(from.next(use_future));
            CHECK(message.body() == body);
            take(from.ack(message, use_future));
        }
        take(on.request(q::delete_{.queue = queue}, use_future));
    }

    TEST_CASE("a client's consumer of a stream goes on behind what it has settled") {
        restored with{shared_broker()};
        const table kind{{"x-queue-type", "stream"}};
        const std::string queue = "a stream to go on with";
        table offset;
        SUBCASE("from the first message on") {
            offset.append("x-stream-offset", "first");
        }
        SUBCASE("from the last ones on") {
            offset.append("x-stream-offset", "last");
        }
        SUBCASE("from the next one on") {
            offset.append("x-stream-offset", "next");
        }
        SUBCASE("from a time on") {
            offset.append("x-stream-offset", timestamp{1'700'000'000});
        }
        SUBCASE("from a number on") {
            offset.append("x-stream-offset", 0);
        }
        SUBCASE("without having said where") {}
        const q::declare stream{.queue = queue, .durable = true, .arguments = kind};
        with.request(stream);
        const auto from = take(with.near.open_consumer(
            queue, {.prefetch_count = 10, .arguments = offset}, use_future));
        // Now the broker has read the offset.
        take(from.request(q::declare{.queue = queue, .passive = true}, use_future));
        for (const char* body : {"0", "1", "2", "3"})
            with.confirm(queue, body);
        const auto next = [&] { return take(from.next(use_future)); };
        const auto zero = next();
        const auto one = next();
        CHECK(one.stream_offset() == 1U);
        const auto two = next();
        CHECK(take(from.ack(zero, use_future)) == settle_result::sent);
        CHECK(take(from.ack(two, use_future)) == settle_result::sent);
        with.lose();
        for (const char* body : {"1", "2", "3"}) {
            const auto again = next();
            CHECK(again.body() == body);
            CHECK(take(from.ack(again, use_future)) == settle_result::sent);
        }
        with.seen.recovered();
        with.lose();
        with.confirm(queue, "4"); // waits for the connection
        CHECK(next().body() == "4");
        with.request(q::delete_{.queue = queue});
    }

    TEST_CASE("a client's consumer at the end of a stream misses nothing during a loss") {
        restored with{shared_broker(), slow()};
        const table kind{{"x-queue-type", "stream"}};
        const std::string queue = "a quiet stream";
        with.request(q::declare{.queue = queue, .durable = true, .arguments = kind});
        const table end{{"x-stream-offset", "next"}};
        const auto from = take(with.near.open_consumer(queue, {.arguments = end}, use_future));
        with.lose();
        on_broker other;
        fill(other, queue, 1);
        with.near.reconnect_now();
        CHECK(take(from.next(use_future)).body() == "1");
        with.request(q::delete_{.queue = queue});
    }

    TEST_CASE("messages that were copied from a stream do not make their queue one") {
        restored with{shared_broker()};
        const std::string queue = "copied from a stream";
        with.request(q::declare{.queue = queue, .durable = true});
        const auto from = take(with.near.open_consumer(queue, {}, use_future));
        const table headers{{"x-stream-offset", std::int64_t{5}}};
        const auto to = take(with.near.open_publisher({}, use_future));
        take(to.publish({.routing_key = queue}, {.headers = headers}, "copy", use_future));
        take(from.next(use_future));
        with.lose();
        const auto again = take(from.next(use_future));
        CHECK(again.redelivered());
        CHECK(take(from.ack(again, use_future)) == settle_result::sent);
        CHECK(with.seen.recovered().failures.empty());
        with.request(q::delete_{.queue = queue});
    }

    TEST_CASE("the consumer of a higher priority goes first") {
        on_broker with;
        const auto queue = with.new_queue();
        const auto usual = with.consume(queue, {.consumer_tag = "usual"});
        const table high{{"x-priority", 10}};
        const auto preferred =
            with.consume(queue, {.consumer_tag = "preferred", .arguments = high});
        fill(with, queue, 2);
        const auto first = take(preferred.next(use_future));
        CHECK(first.body() == "1");
        CHECK(first.consumer_tag() == "preferred");
        CHECK(take(usual.next(use_future)).body() == "2");
    }

    TEST_CASE("a cancelled consumer's deliveries can be settled, the rest stays") {
        on_broker with;
        const auto queue = with.new_queue();
        fill(with, queue, 3);
        const auto from = with.consume(queue, {.prefetch_count = 2});
        const auto one = take(from.next(use_future));
        take(from.cancel(use_future));
        const auto two = take(from.next(use_future));
        CHECK(failure_of(from.next(use_future)).code() == errc::cancelled);
        CHECK(take(from.ack(one, use_future)) == settle_result::sent);
        CHECK(take(from.nack(two, true, use_future)) == settle_result::sent);
        take(from.close(use_future));
        // A count could come before the queue has taken the message back.
        const auto rest = with.consume(queue, {.prefetch_count = 2});
        std::set<std::string> bodies;
        for (int i = 0; i < 2; ++i)
            bodies.emplace(take(rest.next(use_future)).body());
        CHECK(bodies == std::set<std::string>{"2", "3"});
    }

    TEST_CASE("a consumer without acknowledgements that makes the broker wait misses nothing") {
        on_broker with;
        const auto queue = with.new_queue();
        constexpr std::size_t count = 500; // of 64 KiB: more than the sockets' buffers hold
        const auto to = with.open_publisher();
        for (std::size_t i = 1; i <= count; ++i)
            to.publish({.routing_key = queue}, {}, std::string(65'536 + i, 'x'),
                       [](const publish_outcome&) {});
        take(to.drain(use_future));
        const auto from = with.consume(
            queue,
            {.no_ack = true, .delivery_count_max = 10, .on_overflow = on_overflow::stop_reading});
        for (std::size_t i = 1; i <= count; ++i)
            CHECK(take(from.next(use_future)).body().size() == 65'536 + i);
        CHECK(!take(from.next_within(0s, use_future)));
    }

    TEST_CASE("an exclusive consumer shuts others out") {
        on_broker with;
        const auto queue = with.new_queue();
        const auto from = with.consume(queue, {.exclusive = true});
        const auto what = failure_of(consumer::open(with.near, queue, {}, use_future));
        CHECK(what.code() == reply_code::access_refused);
    }
}
