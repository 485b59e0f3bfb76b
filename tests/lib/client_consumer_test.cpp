#include <doctest/doctest.h>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>

#include "recovering.hpp"

/// Consumers of a client, when the connection is lost or the broker cancels them.
using namespace taskwire;
using namespace taskwire::test;
namespace ch = spec::channel;
namespace q = spec::queue;
namespace b = spec::basic;

namespace {

/// The next basic.consume is refused, as for a queue whose node is down.
void refuse_for_node(recovering& with, std::uint16_t channel) {
    with.far.expect<b::consume>();
    with.far.send(channel, ch::close{404,
                                     "NOT_FOUND - home node 'b' of durable queue 'jobs' is down or "
                                     "inaccessible",
                                     60, 20});
    with.far.expect<ch::close_ok>();
}

/// The queue's node goes down: the broker cancels the consumer on that channel.
void lose_node(recovering& with, std::uint16_t channel) {
    with.far.send(channel, b::cancel{"ctag"});
    with.far.expect<b::cancel_ok>();
    with.far.next_frame(); // our own basic.cancel
    refuse_for_node(with, channel);
}

} // namespace

TEST_SUITE("client") {
    TEST_CASE("an auto-delete queue whose consumer was cancelled while it opened") {
        recovering with;
        with.request(q::declare{.queue = "jobs", .durable = false, .auto_delete = true},
                     q::declare_ok{"jobs"});
        asio::cancellation_signal signal;
        std::promise<std::error_code> ended;
        with.near.open_consumer(
            "jobs", {},
            asio::bind_cancellation_slot(signal.slot(), [&](std::error_code what, const consumer&) {
                ended.set_value(what);
            }));
        with.far.open_channel();
        with.far.expect<b::qos>();
        std::size_t restored = 1;
        SUBCASE("before it consumed: the broker has kept it") {}
        SUBCASE("when the broker may have begun it: gone with its channel") {
            with.far.send(2, b::qos_ok{});
            with.far.expect<b::consume>();
            restored = 0;
        }
        asio::post(with.runner.executor(), [&] { signal.emit(asio::cancellation_type::terminal); });
        CHECK(take(ended.get_future()) == make_error_code(asio::error::operation_aborted));
        CHECK(with.far.expect<ch::close>().channel == 2);
        with.lose_and_reconnect();
        if (restored != 0) {
            with.far.open_channel();
            CHECK(with.far.expect<q::declare>()->queue == "jobs");
            with.far.send(1, q::declare_ok{"jobs"});
        }
        CHECK(with.seen.recovered().restored == restored);
    }

    TEST_CASE("a consumer that never began does not count, and the others do") {
        recovering with;
        with.request(q::declare{.queue = "jobs", .durable = false, .auto_delete = true},
                     q::declare_ok{"jobs"});
        const auto from = with.consume("jobs", 2);
        auto opening = with.near.open_consumer("jobs", {}, use_future);
        with.far.open_channel();
        with.far.expect<b::qos>();
        with.far.send(3, ch::close{406, "PRECONDITION_FAILED - prefetch", 60, 10});
        CHECK(failure_of(std::move(opening)).code() == reply_code::precondition_failed);
        with.far.expect<ch::close_ok>();
        with.lose_and_reconnect();
        with.far.open_channel();
        CHECK(with.far.expect<q::declare>()->queue == "jobs");
    }

    TEST_CASE("a consumer consumes as before after a loss") {
        recovering with;
        std::future<consumer> opening;
        {
            const std::string tag = "me";
            const table arguments{{"x-priority", 10}};
            const consumer_options how{.prefetch_count = 7,
                                       .exclusive = true,
                                       .no_local = true,
                                       .consumer_tag = tag,
                                       .arguments = arguments};
            opening = with.near.open_consumer("jobs", how, use_future);
        }
        const table arguments{{"x-priority", 10}};
        const auto accept = [&] {
            with.far.open_channel();
            CHECK(with.far.expect<b::qos>()->prefetch_count == 7);
            with.far.send(1, b::qos_ok{});
            const auto consume = with.far.expect<b::consume>();
            CHECK(consume->consumer_tag == "me");
            CHECK(consume->exclusive);
            CHECK(consume->no_local);
            CHECK(!consume->no_ack);
            table sent{consume->arguments};
            sent.erase("x-stream-offset"); // nothing has come, so the queue may be a stream
            CHECK(sent.view().bytes() == arguments.view().bytes());
            with.far.send(1, b::consume_ok{"me"});
        };
        accept();
        const auto from = take(std::move(opening));
        with.lose_and_reconnect();
        accept();
        CHECK(with.seen.recovered().consumers == 1);
    }

    TEST_CASE("a late acknowledgement has closed the channel") {
        recovering with;
        consumer_options how;
        how.consume_again_pause = 1ms;
        bool comes_back = false;
        std::uint16_t class_to_blame = 0;
        SUBCASE("a consumer that goes on gets another one") {
            how.on_cancel = on_cancel::consume_again;
            comes_back = true;
        }
        SUBCASE("any other ends") {}
        SUBCASE("and so does one that is to live no longer than its channel") {
            how.on_cancel = on_cancel::consume_again;
            how.outlives_channel = false;
        }
        SUBCASE("and so does one that goes on, when the broker blames a method of ours") {
            how.on_cancel = on_cancel::consume_again;
            class_to_blame = 60;
        }
        auto opening = with.near.open_consumer("jobs", how, use_future);
        with.accept_consumer();
        const auto from = take(std::move(opening));
        with.deliver(1, "too long");
        const auto message = take(from.next(use_future));
        auto waiting = from.next(use_future);
        with.far.send(1, ch::close{406, "PRECONDITION_FAILED - delivery acknowledgement timed out",
                                   class_to_blame, class_to_blame});
        with.far.expect<ch::close_ok>();
        if (!comes_back) {
            CHECK(failure_of(std::move(waiting)).code() == reply_code::precondition_failed);
            return;
        }
        CHECK(with.accept_consumer() == "jobs");
        with.deliver(1, "again", true);
        const auto again = take(std::move(waiting));
        CHECK(again.body() == "again");
        CHECK(take(from.ack(message, use_future)) == settle_result::stale);
        CHECK(take(from.ack(again, use_future)) == settle_result::sent);
        CHECK(with.far.expect<b::ack>()->delivery_tag == 1);
    }
    TEST_CASE("a consumer that the broker cancels with its queue's node waits for that node") {
        client_options options;
        bool comes_back = false;
        SUBCASE("until it is back") {
            comes_back = true;
        }
        SUBCASE("but not for ever") {
            options.recovery.retry_refused_for = 1ms;
        }
        recovering with{options};
        consumer_options how;
        how.consume_again_pause = 10ms;
        how.on_cancel = on_cancel::consume_again;
        auto opening = with.near.open_consumer("jobs", how, use_future);
        with.accept_consumer();
        const auto from = take(std::move(opening));
        auto waiting = from.next(use_future);
        lose_node(with, 1);
        const auto channel = with.far.open_channel();
        with.far.expect<b::qos>();
        with.far.send(channel, b::qos_ok{});
        refuse_for_node(with, channel);
        if (!comes_back) {
            CHECK(failure_of(std::move(waiting)).code() == reply_code::not_found);
            return;
        }
        CHECK(with.accept_consumer() == "jobs");
        with.deliver(1, "task");
        CHECK(take(std::move(waiting)).body() == "task");
    }

    TEST_CASE("each outage of a queue's node has its own time") {
        client_options options;
        options.recovery.retry_refused_for = 1ms;
        recovering with{options};
        auto opening = with.near.open_consumer(
            "jobs", {.on_cancel = on_cancel::consume_again, .consume_again_pause = 2ms},
            use_future);
        with.accept_consumer();
        const auto from = take(std::move(opening));
        for (int outage = 0; outage < 2; ++outage) { // each lasts for one refusal
            lose_node(with, 1);
            CHECK(with.accept_consumer() == "jobs");
        }
        with.deliver(1, "task");
        CHECK(take(from.next(use_future)).body() == "task");
    }

    TEST_CASE("what a loss has made void leaves its room to what comes after") {
        recovering with;
        auto opening = with.near.open_consumer(
            "jobs", {.prefetch_count = 0, .delivery_bytes_max = 100}, use_future);
        with.accept_consumer();
        const auto from = take(std::move(opening));
        with.deliver(1, std::string(80, 'x'));
        with.lose_and_reconnect();
        with.accept_consumer();
        for (std::uint64_t tag = 1; tag <= 2; ++tag)
            with.deliver(tag, std::to_string(tag));
        auto purging = from.request(q::purge{}, use_future);
        with.far.expect<q::purge>();
        with.far.send(1, q::purge_ok{});
        take(std::move(purging)); // so both wait to be taken
        CHECK(take(from.next(use_future)).body() == "1");
        CHECK(take(from.next(use_future)).body() == "2");
    }

    TEST_CASE("a consumer of a stream goes on behind what it has settled") {
        recovering with;
        table arguments{{"x-priority", 1}};
        bool is_stream = true;
        SUBCASE("from the first message on") {
            arguments.append("x-stream-offset", "first");
        }
        SUBCASE("from a number on") {
            arguments.append("x-stream-offset", 7);
        }
        SUBCASE("from its end on, which needs no argument") {}
        SUBCASE("but not one of another queue, to which messages of a stream were copied") {
            is_stream = false;
        }
        auto opening = with.near.open_consumer(
            "jobs", {.prefetch_count = 10, .arguments = arguments}, use_future);
        with.accept_consumer();
        const auto from = take(std::move(opening));
        for (std::uint64_t tag = 1; tag <= 4; ++tag) {
            const table headers{{"x-stream-offset", static_cast<std::int64_t>(10 * tag)}};
            with.far.send_message(1, b::deliver{"ctag", tag, false, "", "jobs"},
                                  {.headers = headers}, "task");
        }
        const auto one = take(from.next(use_future));
        CHECK(one.stream_offset() == 10U);
        const auto two = take(from.next(use_future));
        const auto three = take(from.next(use_future));
        CHECK(take(from.ack(three, use_future)) == settle_result::sent);
        CHECK(take(from.ack(one, use_future)) == settle_result::sent);
        with.lose_and_reconnect();
        std::uint16_t channel = 0;
        const auto begin_again = [&] {
            channel = with.far.open_channel();
            with.far.expect<b::qos>();
            with.far.send(channel, b::qos_ok{});
            const auto consume = with.far.expect<b::consume>();
            CHECK(consume->arguments.find("x-priority")->as_integer() == 1);
            const auto offset = consume->arguments.find("x-stream-offset");
            return offset ? offset->as_integer() : std::nullopt;
        };
        CHECK(begin_again() == 20);
        if (is_stream)
            return with.far.send(channel, b::consume_ok{"ctag"});
        with.far.send(channel,
                      ch::close{406,
                                "PRECONDITION_FAILED - invalid arg 'x-stream-offset' for queue "
                                "'jobs' in vhost '/' of queue type rabbit_classic_queue",
                                60, 20});
        with.far.expect<ch::close_ok>();
        CHECK(!begin_again());
        with.far.send(channel, b::consume_ok{"ctag"});
        CHECK(with.seen.recovered().consumers == 1);
    }

    TEST_CASE("at the end of a stream where nothing has come yet, time is all that is known") {
        recovering with;
        const table end{{"x-stream-offset", "next"}};
        const auto before = std::chrono::system_clock::now();
        auto opening = with.near.open_consumer("jobs", {.arguments = end}, use_future);
        with.accept_consumer();
        const auto from = take(std::move(opening));
        for (int loss = 0; loss < 2; ++loss) {
            with.lose_and_reconnect();
            with.far.open_channel();
            with.far.expect<b::qos>();
            with.far.send(1, b::qos_ok{});
            const auto consume = with.far.expect<b::consume>();
            const auto offset = consume->arguments.find("x-stream-offset")->as_timestamp();
            REQUIRE(offset);
            const std::chrono::seconds since{offset->seconds};
            CHECK(since <= std::chrono::system_clock::now().time_since_epoch());
            CHECK(since > before.time_since_epoch() - 1s);
            with.far.send(1, b::consume_ok{"ctag"});
            with.seen.recovered();
        }
    }

    TEST_CASE("what basic.get has brought waits to be settled, whatever else the client asks for") {
        recovering with;
        std::uint16_t channel = 1;
        const auto get = [&](std::uint64_t tag, bool is_first) {
            auto getting = with.near.request(b::get{.queue = "jobs"}, use_future);
            if (is_first)
                channel = with.far.open_channel();
            CHECK(with.far.expect<b::get>().channel == channel);
            with.far.send_message(channel, b::get_ok{tag, false, "", "jobs", 0}, {}, "task");
            return take(std::move(getting)).message;
        };
        const auto one = get(1, true);
        const auto two = get(2, false);
        auto asking = with.near.request(q::declare{.queue = "other", .durable = false}, use_future);
        const auto another = with.far.open_channel();
        CHECK(another != channel);
        with.far.expect<q::declare>();
        with.far.send(another, ch::close{406, "PRECONDITION_FAILED - inequivalent arg", 50, 10});
        with.far.expect<ch::close_ok>();
        failure_of(std::move(asking));
        CHECK(take(with.near.nack(two, true, use_future)) == settle_result::sent);
        CHECK(with.far.expect<b::nack>()->delivery_tag == 2);
        CHECK(take(with.near.ack(one, use_future)) == settle_result::sent);
        const auto settled = with.far.expect<b::ack>();
        CHECK(settled.channel == channel);
        CHECK(settled->delivery_tag == 1);
        CHECK(take(with.near.reject(one, true, use_future)) == settle_result::unknown);
        const auto old = get(3, false); // the channel was kept for any request
        with.lose_and_reconnect();
        with.seen.recovered();
        const auto fresh = get(3, true);
        CHECK(take(with.near.ack(old, use_future)) == settle_result::stale);
        CHECK(take(with.near.reject(fresh, false, use_future)) == settle_result::sent);
        CHECK(with.far.expect<b::reject>()->delivery_tag == 3); // nothing went out before
    }
}
