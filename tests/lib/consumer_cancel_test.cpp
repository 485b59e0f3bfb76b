#include <doctest/doctest.h>

#include <asio/bind_cancellation_slot.hpp>

#include "consuming.hpp"

/// Consumers that the broker cancels.
using namespace taskwire;
using namespace taskwire::test;
namespace ch = spec::channel;
namespace b = spec::basic;

namespace {

consumer_options consuming_again(std::chrono::milliseconds pause = 1ms) {
    consumer_options how;
    how.on_cancel = on_cancel::consume_again;
    how.consume_again_pause = pause;
    return how;
}

} // namespace

TEST_SUITE("consumer") {
    TEST_CASE("the broker ends the consumer: what came is handed back, and stale") {
        consuming with{{.prefetch_count = 10}};
        for (std::uint64_t tag = 1; tag <= 3; ++tag)
            with.deliver(tag, "x");
        const auto done = take(with.from.next(use_future));
        const auto late = take(with.from.next(use_future));
        CHECK(take(with.from.ack(done, use_future)) == settle_result::sent);
        with.far.expect<b::ack>();
        with.cancel("ctag-1", {2, 3});
        CHECK(failure_of(with.from.next(use_future)).code() == errc::consumer_cancelled);
        CHECK(take(with.from.ack(late, use_future)) == settle_result::stale);
        take(with.from.cancel(use_future));
        with.expect_nothing_else();
    }

    TEST_CASE("resumed while it pauses: it consumes when the cancel is answered") {
        consuming with;
        auto pausing = with.from.pause(use_future);
        auto resuming = with.from.resume(use_future);
        CHECK(with.far.expect<b::cancel>()->consumer_tag == "ctag-1");
        with.deliver(1, "on its way");
        with.far.send(1, b::cancel_ok{"ctag-1"});
        with.far.expect<b::consume>();
        with.far.send(1, b::consume_ok{"ctag-2"});
        take(std::move(pausing));
        take(std::move(resuming));
        CHECK(take(with.from.next(use_future)).body() == "on its way");
    }

    TEST_CASE("on demand: it cancels without a reply when its prefetch has come") {
        connected with;
        auto opening = consumer::open(with.near, "jobs", {.on_demand = true}, use_future);
        with.far.open_channel();
        const consumer from = take(std::move(opening));
        for (std::uint64_t round = 1; round <= 2; ++round) {
            const std::string tag = "ctag-" + std::to_string(round);
            auto resuming = from.resume(use_future);
            if (round == 1) {
                with.far.expect<b::qos>();
                with.far.send(1, b::qos_ok{});
            }
            with.far.expect<b::consume>();
            with.far.send(1, b::consume_ok{tag});
            with.far.send_message(1, b::deliver{tag, round, false, "", "jobs"}, {}, "x");
            take(std::move(resuming));
            CHECK(take(from.next(use_future)).delivery_tag() == round);
            const auto cancel = with.far.next_frame();
            CHECK((cancel && cancel->method == b::cancel::id &&
                   cancel->payload == '\6' + tag + '\1'));
        }
    }

    TEST_CASE("cancelled, then replaced: its channel closes") {
        consuming with;
        auto stopping = with.from.cancel(use_future);
        with.far.expect<b::cancel>();
        with.far.send(1, b::cancel_ok{"ctag-1"});
        take(std::move(stopping));
        with.expect_nothing_else(); // and nothing holds the consumer but its handle
        with.from = {};
        with.far.expect<ch::close>();
    }

    TEST_CASE("a cancel that nobody waits for any more still ends the consumer") {
        asio::cancellation_signal give_up;
        std::promise<std::error_code> result;
        consuming with;
        auto next = with.from.next(use_future);
        with.from.cancel(asio::bind_cancellation_slot(
            give_up.slot(), [&](std::error_code what) { result.set_value(what); }));
        with.far.expect<b::cancel>();
        asio::post(with.from.get_executor(),
                   [&] { give_up.emit(asio::cancellation_type::terminal); });
        CHECK(take(result.get_future()) == make_error_code(asio::error::operation_aborted));
        with.far.send(1, b::cancel_ok{"ctag-1"});
        CHECK(failure_of(std::move(next)).code() == errc::cancelled);
    }

    TEST_CASE("cancelled, then its channel closes: what has come is not handed out") {
        consuming with;
        with.deliver(1, "x");
        auto stopping = with.from.cancel(use_future);
        with.far.expect<b::cancel>();
        with.far.send(1, b::cancel_ok{"ctag-1"});
        take(std::move(stopping));
        with.far.send(1, ch::close{406, "PRECONDITION_FAILED - timed out", 0, 0});
        with.far.expect<ch::close_ok>();
        CHECK(failure_of(with.from.next(use_future)).code() == errc::cancelled);
    }

    TEST_CASE("the broker ends a resumed consumer: what came before the pause can be taken") {
        consuming with;
        with.deliver(1, "before");
        auto pausing = with.from.pause(use_future);
        with.far.expect<b::cancel>();
        with.far.send(1, b::cancel_ok{"ctag-1"});
        take(std::move(pausing));
        with.from.resume(use_future);
        with.far.expect<b::consume>();
        with.far.send(1, b::consume_ok{"ctag-2"});
        with.deliver(2, "after", "ctag-2");
        with.cancel("ctag-2", {2});
        CHECK(take(with.from.next(use_future)).body() == "before");
        CHECK(failure_of(with.from.next(use_future)).code() == errc::consumer_cancelled);
    }

    TEST_CASE("a message of a stream that crosses with the cancel is not requeued") {
        consuming with;
        const table headers{{"x-stream-offset", std::int64_t{5}}};
        with.far.send_message(1, b::deliver{"cancelled", 1, false, "", "jobs"},
                              {.headers = headers}, "x");
        with.deliver(2, "behind it");
        take(with.from.next(use_future));
        with.expect_nothing_else();
    }

    TEST_CASE("the broker ends a consumer without acknowledgements: what came can be taken") {
        consuming with{{.no_ack = true}};
        with.deliver(1, "x");
        with.cancel("ctag-1");
        CHECK(take(with.from.next(use_future)).body() == "x");
        CHECK(failure_of(with.from.next(use_future)).code() == errc::consumer_cancelled);
    }

    TEST_CASE("consume_again: it consumes again, unless it is told to stop before") {
        consuming with{consuming_again()};
        with.deliver(1, "before");
        const auto first = take(with.from.next(use_future));
        CHECK(first.body() == "before");
        auto waiting = with.from.next(use_future);
        with.cancel("ctag-1", {1});
        CHECK(with.far.expect<b::consume>()->queue == "jobs");
        with.far.send(1, b::consume_ok{"ctag-2"});
        with.deliver(2, "after", "ctag-2");
        CHECK(take(std::move(waiting)).body() == "after");
        CHECK(take(with.from.ack(first, use_future)) == settle_result::stale);
        // Stopped while the next consume is in progress: the new consumer is cancelled.
        with.cancel("ctag-2", {2});
        with.far.expect<b::consume>();
        take(with.from.cancel(use_future));
        with.far.send(1, b::consume_ok{"ctag-3"});
        CHECK(with.far.expect<b::cancel>()->consumer_tag == "ctag-3");
        CHECK(failure_of(with.from.next(use_future)).code() == errc::cancelled);
    }

    TEST_CASE("consume_again: ours and the broker's cancel have crossed, so it does not") {
        consuming with{consuming_again()};
        auto stopping = with.from.cancel(use_future);
        CHECK(with.far.expect<b::cancel>()->consumer_tag == "ctag-1");
        with.cancel("ctag-1");
        CHECK(failure_of(with.from.next(use_future)).code() == errc::cancelled);
        with.far.send(1, b::cancel_ok{"ctag-1"});
        take(std::move(stopping));
        with.expect_nothing_else();
    }

    TEST_CASE("consume_again: a tag of one's own is never used twice on a channel") {
        connected with;
        auto how = consuming_again();
        how.consumer_tag = "me";
        auto opening = consumer::open(with.near, "jobs", how, use_future);
        with.far.open_channel();
        with.far.expect<b::qos>();
        with.far.send(1, b::qos_ok{});
        for (const std::string tag : {"me", "me-2", "me-3"}) {
            CHECK(with.far.expect<b::consume>()->consumer_tag == tag);
            with.far.send(1, b::consume_ok{tag});
            with.far.send(1, b::cancel{tag});
            with.far.expect<b::cancel_ok>();
            with.far.expect<b::cancel>();
        }
        take(std::move(opening));
    }

    TEST_CASE("consume_again: the pause grows from one cancel to the next") {
        consuming with{consuming_again(20ms)};
        const auto pause = [&with] {
            const auto from = std::chrono::steady_clock::now();
            with.cancel("ctag-1");
            with.far.expect<b::consume>();
            const auto length = std::chrono::steady_clock::now() - from;
            with.far.send(1, b::consume_ok{"ctag-1"});
            return length;
        };
        for (const auto at_least : {20ms, 40ms, 80ms})
            CHECK(pause() >= at_least);
    }

    TEST_CASE("consume_again: a queue that is gone ends it with the broker's words") {
        consuming with{consuming_again()};
        auto waiting = with.from.next(use_future);
        with.cancel("ctag-1");
        with.far.expect<b::consume>();
        with.far.send(1, ch::close{404, "NOT_FOUND - no queue 'jobs'", 60, 20});
        CHECK(failure_of(std::move(waiting)).code() == reply_code::not_found);
    }

    TEST_CASE("how often a quorum queue has delivered a message is told as a number") {
        consuming with{{.prefetch_count = 10}};
        const auto deliver = [&](std::uint64_t tag, const table& headers) {
            with.far.send_message(1, b::deliver{"ctag-1", tag, true, "", "jobs"},
                                  {.headers = headers}, "x");
            return take(with.from.next(use_future));
        };
        const table counted{{"x-delivery-count", 3}, {"x-acquired-count", std::int64_t{5}}};
        const table not_counted{{"x-delivery-count", "many"}, {"x-acquired-count", -1}};
        const auto one = deliver(1, counted);
        CHECK(one.delivery_count() == 3);
        CHECK(one.acquired_count() == 5);
        const auto two = deliver(2, not_counted);
        CHECK(two.delivery_count() == 0);
        CHECK(two.acquired_count() == 0);
        with.deliver(3, "x");
        CHECK(take(with.from.next(use_future)).delivery_count() == 0);
    }
}
