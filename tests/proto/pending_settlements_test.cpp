#include <doctest/doctest.h>

#include <taskwire/proto/refusal.hpp>

#include "consuming.hpp"

using namespace std::chrono_literals;
using namespace taskwire;
using namespace taskwire::test;

namespace {

constexpr auto flushing_cancel = "1 basic.cancel consumer_tag=c";
constexpr auto channel_bye = "1 channel.close reply_code=200 reply_text=bye";
constexpr auto connection_bye = "0 connection.close reply_code=200 reply_text=bye";
constexpr std::string_view huge_frame_head{"\x03\0\x01\xff\xff\xff\xff", 7};

script acknowledged(int count, script talk = consuming()) {
    for (int each = 1; each <= count; ++each) {
        const auto tag = static_cast<std::uint64_t>(each);
        talk.server(delivery(tag)).event(delivered(each));
        talk.client([tag](world& w) { CHECK(!w.send(one, ack{tag})); });
        talk.expect("1 basic.ack delivery_tag=" + std::to_string(tag));
    }
    return talk;
}

} // namespace

TEST_CASE("a prefetch of up to 32 leaves no settlement to hold back, and nor does a barrier") {
    for (const int prefetch : {0, 1, 32, 33}) {
        proto::pending_settlements pending;
        pending.on_qos(static_cast<std::uint16_t>(prefetch));
        pending.on_consumer();
        for (int i = 0; i < 100; ++i)
            pending.on_settlement();
        CHECK(pending.may_be_held_back() == (prefetch == 0 || prefetch == 33));
        pending.on_barrier();
        CHECK(!pending.may_be_held_back());
    }
}

TEST_CASE("a close cancels the consumer first only after more than 32 settlements") {
    const auto close = [](world& w) { w.close_channel(one); };
    acknowledged(32).client(close).expect(channel_bye).replay_once();
    acknowledged(33).client(close).expect(flushing_cancel).expect(channel_bye).replay_once();
}

TEST_CASE("connection.close awaits the end of a channel that may hold settlements back") {
    auto talk = acknowledged(33);
    std::string answer = method(1, spec::channel::close_ok{});
    bool is_closing = false;
    SUBCASE("that was open") {}
    SUBCASE("that was closing") {
        is_closing = true;
    }
    SUBCASE("that the broker closes meanwhile") {
        answer = method(1, spec::channel::close{406, "late", 0, 0});
    }
    talk.client([is_closing](world& w) {
            if (is_closing)
                w.close_channel(one);
            w.close();
        })
        .expect(flushing_cancel)
        .expect(channel_bye)
        .event("channel_closed 1.1 the connection is closed")
        .server(delivery(34))
        .server(answer)
        .expect(connection_bye)
        .server(method(0, spec::connection::close_ok{}))
        .event("closed none")
        .replay_once();
}

TEST_CASE("a frame that is too large is answered with the connection.close that was still due") {
    auto talk = acknowledged(33);
    talk.client([](world& state) { state.close(); })
        .expect(flushing_cancel)
        .expect(channel_bye)
        .event("channel_closed 1.1 the connection is closed");
    SUBCASE("before the channel has ended") {
        talk.server(std::string{huge_frame_head}).expect("0 connection.close reply_code=501 ...");
    }
    SUBCASE("but not with a second one") {
        talk.server(method(1, spec::channel::close_ok{})).expect(connection_bye);
        talk.server(std::string{huge_frame_head});
    }
    talk.event("closed a frame is larger than was negotiated ...").replay_once();
}

TEST_CASE("a frame that is too large does not drop a queued acknowledgement and connection.close") {
    consuming()
        .server(delivery(1))
        .event(delivered(1))
        .client([](world& state) {
            CHECK(!state.send(one, ack{1}));
            state.close();
            state.receive(huge_frame_head); // before the next write
        })
        .expect("1 basic.ack delivery_tag=1")
        .expect(connection_bye)
        .event("channel_closed 1.1 the connection is closed")
        .event("closed a frame is larger than was negotiated ...")
        .replay();
}

namespace {

constexpr auto queue_check = "1 queue.declare queue=q passive";

/// 33 acknowledgements follow a cancel whose answer is still due.
script acknowledged_after_cancel() {
    auto talk = consuming();
    talk.client([](world& w) { w.request(one, spec::basic::cancel{"c"}); }).expect(flushing_cancel);
    return acknowledged(33, talk);
}

script awaiting_commit() {
    return acknowledged_after_cancel()
        .client([](world& w) { w.close_channel(one); })
        .expect(queue_check)
        .event("failed 1.1 #3...");
}

std::string queue_counts(std::uint32_t ready, std::uint32_t consumers) {
    return method(1, spec::queue::declare_ok{"q", ready, consumers});
}

} // namespace

TEST_CASE("without a consumer to cancel, a close awaits proof of the commit") {
    using namespace std::chrono_literals;
    auto talk = awaiting_commit();
    SUBCASE("no consumer, in a prompt answer") {
        talk.server(queue_counts(0, 1)).pass(2ms).expect(queue_check).server(queue_counts(0, 0));
    }
    SUBCASE("two late zeros are no proof, but ready messages are") {
        talk.pass(250ms).server(queue_counts(0, 0)).pass(2ms).expect(queue_check);
        talk.pass(250ms).server(queue_counts(5, 0));
    }
    SUBCASE("or the owner's deadline") {
        talk.client([](world& w) { w.machine.limit_commit_wait(one, w.now + 100ms); });
        talk.pass(99ms).pass(1ms);
    }
    SUBCASE("or the end of a second") {
        talk.pass(999ms).server(queue_counts(5, 1)).pass(1ms);
    }
    talk.expect(channel_bye).replay_once();
}

TEST_CASE("the connection's limit applies to a wait that begins later") {
    using namespace std::chrono_literals;
    acknowledged_after_cancel()
        .client([](world& state) {
            state.machine.limit_commit_wait({}, state.now + 100ms);
            state.close_channel(one);
        })
        .expect(queue_check)
        .event("failed 1.1 #3...")
        .pass(99ms)
        .pass(1ms)
        .expect(channel_bye)
        .replay_once();
}

TEST_CASE("a close does not wait for old settlements, or for a classic queue") {
    auto talk = acknowledged_after_cancel();
    SUBCASE("old") {
        talk.pass(proto::commit_wait::commit_time);
    }
    SUBCASE("classic") {
        talk.client([](world& w) { w.machine.set_quorum_possible(one, false); });
    }
    talk.client([](world& w) { w.close_channel(one); }).expect(channel_bye);
    talk.event("failed 1.1 #3...").replay_once();
}

TEST_CASE("a refused check ends the wait for a commit without an error") {
    awaiting_commit()
        .server(method(1, spec::channel::close{404, "gone", 50, 10}))
        .expect("1 channel.close-ok")
        .event("channel_closed 1.1 none")
        .pass(proto::commit_wait::commit_time)
        .replay();
}

TEST_CASE("a close that must not cancel waits for a standby's consume-ok, or for a second") {
    using namespace std::chrono_literals;
    auto talk = acknowledged(33);
    const auto close_with = [](proto::close_barrier barrier) {
        return [barrier](world& w) {
            w.machine.set_close_barrier(one, barrier);
            w.machine.requeue_unseen(one, 33, false, w.now);
            w.close_channel(one);
        };
    };
    SUBCASE("standby") {
        talk.client(close_with(proto::close_barrier::standby));
        talk.expect("1 basic.consume queue=q ...").pass(500ms).server(delivery(34));
        talk.server(method(1, spec::basic::consume_ok{"second"}));
    }
    SUBCASE("none") {
        talk.client(close_with(proto::close_barrier::none)).pass(999ms).pass(1ms);
    }
    SUBCASE("but not for old settlements") {
        talk.pass(1s).client(close_with(proto::close_barrier::standby));
    }
    SUBCASE("or for a classic queue") {
        talk.client([](world& w) { w.machine.set_quorum_possible(one, false); });
        talk.client(close_with(proto::close_barrier::none));
    }
    talk.expect(channel_bye).replay_once();
}

TEST_CASE("connection.close follows the wait for a commit") {
    awaiting_commit()
        .client([](world& w) { w.close(); })
        .event("channel_closed 1.1 the connection is closed")
        .server(queue_counts(0, 0))
        .expect(channel_bye)
        .server(method(1, spec::channel::close_ok{}))
        .expect(connection_bye)
        .replay_once();
}

TEST_CASE("the settlements of gets count one by one, and only for their own queue") {
    proto::channel channel{one};
    std::uint64_t tag = 0;
    while (tag < 40) {
        channel.note_source("q");
        channel.note_got(false, ++tag);
    }
    CHECK_FALSE(channel.settle_delivery(tag, true));
    CHECK(channel.pending.may_be_held_back());
    for (const std::string queue : {"q", "other"}) {
        auto pending = channel.pending;
        pending.on_source(queue, true);
        pending.on_barrier();
        CHECK(pending.may_be_held_back() == (queue == "other"));
    }
}

TEST_CASE("publishes that may reach the queue hold a later settlement back") {
    const auto holds_back = [](const spec::basic::publish& method, int publish_count,
                               int barrier_count) {
        proto::channel channel{one};
        channel.note_source("q");
        channel.note_got(false, 1);
        for (int count = 0; count < publish_count; ++count)
            channel.note_publish({method, {}});
        CHECK_FALSE(channel.pending.may_be_held_back());
        for (int count = 0; count < barrier_count; ++count)
            channel.note_source("q");
        channel.count_settlement();
        return channel.pending.may_be_held_back();
    };
    CHECK_FALSE(holds_back({.routing_key = "q", .mandatory = false}, 31, 0));
    CHECK(holds_back({.routing_key = "q", .mandatory = false}, 32, 0));
    CHECK(holds_back({.exchange = "links", .mandatory = false}, 32, 0));
    CHECK_FALSE(holds_back({.routing_key = "replies", .mandatory = false}, 100, 0));
    CHECK(holds_back({.routing_key = "q", .mandatory = false}, 32, 1));
    CHECK_FALSE(holds_back({.routing_key = "q", .mandatory = false}, 100, 2));
}

TEST_CASE("the settlements of a transaction count from its commit") {
    for (const bool is_rollback : {false, true}) {
        proto::channel channel{one};
        channel.mode = proto::channel_mode::transaction;
        for (std::uint64_t tag = 1; tag <= 33; ++tag) {
            channel.note_source("q");
            channel.note_got(false, tag);
            channel.count_settlement();
        }
        CHECK_FALSE(channel.pending.may_be_held_back());
        channel.end_transaction(is_rollback);
        CHECK(channel.pending.may_be_held_back() == !is_rollback);
    }
}

TEST_CASE("the credit that was unused at a cancel holds a later settlement back") {
    const auto holds_back = [](std::uint16_t prefetch, std::uint64_t unsettled_count) {
        proto::pending_settlements pending;
        pending.on_qos(prefetch);
        pending.on_consumer();
        pending.on_barrier();
        pending.on_crossing_cancel(unsettled_count);
        CHECK_FALSE(pending.may_be_held_back());
        pending.on_settlement();
        return pending.may_be_held_back();
    };
    CHECK(holds_back(33, 1));
    CHECK(holds_back(0, 500));
    CHECK_FALSE(holds_back(32, 0));
    CHECK_FALSE(holds_back(250, 219));
}

TEST_CASE("a close that times out says whether the broker may have left acknowledgements unread") {
    using namespace std::chrono_literals;
    const auto blocked = method(0, spec::connection::blocked{"memory"});
    auto talk = acknowledged(1);
    const auto close = [](world& w) { w.close(); };
    const auto begin_close = [&] {
        talk.client(close).expect(connection_bye).event("channel_closed 1.1 ...");
    };
    bool is_unread = true;
    SUBCASE("in the second before the block") {
        talk.pass(1s).server(blocked).event("blocked ...");
        begin_close();
    }
    SUBCASE("also if the notice crosses the close") {
        begin_close();
        talk.server(blocked);
    }
    SUBCASE("but not earlier") {
        is_unread = false;
        talk.pass(1001ms).server(blocked).event("blocked ...");
        begin_close();
    }
    SUBCASE("without a block, if the broker has been silent since") {
        talk.pass(2s);
        begin_close();
    }
    SUBCASE("but not if it was alive a second later") {
        is_unread = false;
        talk.pass(1001ms).server(method(0, spec::connection::unblocked{})).event("unblocked");
        begin_close();
    }
    talk.pass(5s).event("closed ...");
    talk.check([is_unread](world& w) {
        CHECK(proto::has_unread_acknowledgements(w.machine.reason_of({})) == is_unread);
    });
    talk.replay_once();
}

TEST_CASE("unseen deliveries go back in one nack, behind the cancel and the seen ones") {
    const auto requeue = [](bool may_cancel) {
        return [may_cancel](world& w) { w.machine.requeue_unseen(one, 1, may_cancel, w.now); };
    };
    four()
        .client(requeue(false))
        .client(requeue(true))
        .expect(flushing_cancel)
        .expect("1 basic.reject delivery_tag=1 requeue")
        .expect("1 basic.nack multiple requeue")
        .check(waiting(0))
        .replay_once();
    consuming().pass(proto::commit_wait::commit_time).client(requeue(true)).replay_once();
}

TEST_CASE("a close awaits a consume-ok that is due, and then returns what that consumer has") {
    bool closes_connection = false;
    SUBCASE("of the channel") {}
    SUBCASE("of the connection") {
        closes_connection = true;
    }
    const auto closing = [closes_connection] {
        auto talk = four();
        talk.client([](world& w) { w.request(one, spec::basic::consume{.queue = "q"}); })
            .expect("1 basic.consume queue=q")
            .client([closes_connection](world& w) {
                w.machine.requeue_unseen(one, 0, /*may_cancel=*/true, w.now);
                closes_connection ? w.close() : w.close_channel(one);
            })
            .expect(flushing_cancel)
            .expect("1 basic.nack multiple requeue")
            .event("failed 1.1 #3 ...");
        if (closes_connection)
            talk.event("channel_closed 1.1 the connection is closed");
        return talk;
    };
    closing()
        .server(method(1, spec::basic::consume_ok{"d"}))
        .expect("1 basic.cancel consumer_tag=d")
        .expect("1 basic.nack multiple requeue")
        .expect(channel_bye)
        .replay_once();
    closing().pass(999ms).pass(1ms).expect(channel_bye).replay_once();
}
