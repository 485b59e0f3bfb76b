#include "consuming.hpp"

using namespace taskwire;
using namespace taskwire::test;

TEST_CASE("deliveries between cancel and cancel-ok can be acknowledged") {
    consuming()
        .client([](world& w) { w.request(one, spec::basic::cancel{"c"}); })
        .expect("1 basic.cancel consumer_tag=c")
        .server(delivery(1) + method(1, spec::basic::cancel_ok{"c"}))
        .event(delivered(1))
        .event("reply 1.1 #3 basic.cancel-ok consumer_tag=c")
        .client([](world& w) { CHECK_FALSE(w.send(one, reject{1, true})); })
        .expect("1 basic.reject delivery_tag=1 requeue")
        .replay();
}

TEST_CASE("an acknowledgement does not overtake a cancel that waits its turn") {
    four()
        .client([](world& w) {
            w.request(one, spec::queue::declare{.queue = "q", .passive = true, .durable = false});
            CHECK_FALSE(w.send(one, ack{1}));
            w.request(one, spec::basic::cancel{"c"});
            w.request(one, spec::basic::cancel{"d"});
            CHECK_FALSE(w.send(one, ack{2}));
            CHECK_FALSE(w.send(one, nack{3, false, true}));
        })
        .expect("1 queue.declare queue=q passive")
        .expect("1 basic.ack delivery_tag=1")
        .check(waiting(1))
        .server(method(1, spec::queue::declare_ok{"q", 0, 1}))
        .expect("1 basic.cancel consumer_tag=c")
        .event("reply 1.1 #3 queue.declare-ok queue=q consumer_count=1")
        .server(method(1, spec::basic::cancel_ok{"c"}))
        .expect("1 basic.cancel consumer_tag=d")
        .expect("1 basic.ack delivery_tag=2")
        .expect("1 basic.nack delivery_tag=3 requeue")
        .event("reply 1.1 #4 basic.cancel-ok consumer_tag=c")
        .client([](world& w) { CHECK_FALSE(w.send(one, ack{4})); })
        .expect("1 basic.ack delivery_tag=4")
        .replay();
}

TEST_CASE("an acknowledgement that waits for a cancel goes out before what would make it void") {
    const auto held = [] {
        auto talk = four();
        talk.client([](world& w) {
            w.request(one, spec::basic::qos{0, 5, false});
            w.request(one, spec::basic::cancel{"c"});
            CHECK_FALSE(w.send(one, ack{1}));
        });
        return talk.expect("1 basic.qos prefetch_count=5");
    };
    held()
        .client([](world& w) { w.close_channel(one); })
        .expect("1 basic.ack delivery_tag=1")
        .expect("1 channel.close reply_code=200 reply_text=bye")
        .event("failed 1.1 #3 the channel is closed")
        .event("failed 1.1 #4 the channel is closed")
        .replay();
    held()
        .client([](world& w) { w.close(); })
        .expect("1 basic.ack delivery_tag=1")
        .expect("0 connection.close reply_code=200 reply_text=bye")
        .event("failed 1.1 #3 the connection is closed")
        .event("failed 1.1 #4 the connection is closed")
        .event("channel_closed 1.1 the connection is closed")
        .replay();
    held()
        .client([](world& w) { CHECK_FALSE(w.send(one, spec::basic::recover_async{true})); })
        .expect("1 basic.ack delivery_tag=1")
        .expect("1 basic.recover-async requeue")
        .replay();
    four()
        .client([](world& w) {
            w.request(one, spec::basic::qos{0, 5, false});
            w.request(one, spec::basic::recover{true});
            w.request(one, spec::basic::cancel{"c"});
            CHECK_FALSE(w.send(one, ack{1}));
        })
        .expect("1 basic.qos prefetch_count=5")
        .server(method(1, spec::basic::qos_ok{}))
        .expect("1 basic.ack delivery_tag=1")
        .expect("1 basic.recover requeue")
        .event("reply 1.1 #3 basic.qos-ok")
        .replay();
}

TEST_CASE("a peer that delivers but does not answer makes no pile of acknowledgements") {
    constexpr int ack_frame_size = 21;
    constexpr int count = 16 * 1024 / ack_frame_size + 1;
    auto talk = consuming();
    talk.client([](world& w) {
        w.request(one, spec::basic::qos{0, 5, false});
        w.request(one, spec::basic::cancel{"c"});
    });
    talk.expect("1 basic.qos prefetch_count=5");
    for (int tag = 1; tag <= count; ++tag) {
        talk.server(delivery(static_cast<std::uint64_t>(tag))).event(delivered(tag));
        talk.client(
            [tag](world& w) { CHECK_FALSE(w.send(one, ack{static_cast<std::uint64_t>(tag)})); });
    }
    for (int tag = 1; tag <= count; ++tag)
        talk.expect("1 basic.ack delivery_tag=" + std::to_string(tag));
    talk.replay_once();
}

TEST_CASE("in a transaction an acknowledgement makes no room, and waits for no cancel") {
    four()
        .client([](world& w) {
            w.request(one, spec::tx::select{});
            w.request(one, spec::basic::cancel{"c"});
            CHECK_FALSE(w.send(one, ack{1}));
        })
        .expect("1 tx.select")
        .expect("1 basic.ack delivery_tag=1")
        .replay();
}

TEST_CASE("the server cancels a consumer, with and without no-wait") {
    // The last octet holds no-wait; the generated struct has no such field.
    using namespace std::string_literals;
    consuming()
        .server(raw_method(1, {60, 30},
                           "\x01"
                           "c\x01"s))
        .expect("1 basic.cancel consumer_tag=c") // see `on_server_cancel`
        .event("consumer_cancelled 1.1 c")
        .server(raw_method(1, {60, 30},
                           "\x01"
                           "d\x00"s))
        .expect("1 basic.cancel-ok consumer_tag=d")
        .expect("1 basic.cancel consumer_tag=d")
        .event("consumer_cancelled 1.1 d")
        .replay();
}

TEST_CASE("what a consumer had when the server cancelled it is handed back, and stale") {
    four()
        .client([](world& w) {
            w.request(one, spec::basic::consume{.queue = "q", .consumer_tag = "d"});
            CHECK_FALSE(w.send(one, ack{3}));
        })
        .expect("1 basic.consume queue=q consumer_tag=d")
        .expect("1 basic.ack delivery_tag=3")
        .server(method(1, spec::basic::consume_ok{"d"}) + delivery(5, "d") + delivery(6))
        .event("reply 1.1 #3 basic.consume-ok consumer_tag=d")
        .event(delivered(5, "d"))
        .event(delivered(6))
        .server(method(1, spec::basic::cancel{"c"}))
        .expect("1 basic.cancel-ok consumer_tag=c")
        .expect("1 basic.cancel consumer_tag=c")
        .expect("1 basic.nack delivery_tag=1 requeue")
        .expect("1 basic.nack delivery_tag=2 requeue")
        .expect("1 basic.nack delivery_tag=4 requeue")
        .expect("1 basic.nack delivery_tag=6 requeue")
        .event("consumer_cancelled 1.1 c")
        .check(waiting(1))
        .client([](world& w) {
            CHECK(w.send(one, ack{4}) == errc::stale_delivery);
            CHECK(w.send(one, reject{6, true}) == errc::stale_delivery);
            CHECK(w.send(one, ack{6, true}) == errc::stale_delivery);
            CHECK(w.send(one, ack{7}) == errc::unknown_delivery_tag);
            CHECK_FALSE(w.send(one, ack{5}));
        })
        .expect("1 basic.ack delivery_tag=5")
        .replay();
}

TEST_CASE("a cancelled consumer without acknowledgements is forgotten") {
    using namespace std::string_literals;
    consuming(true)
        .client([](world& w) { w.request(one, spec::basic::cancel{"c"}); })
        .expect("1 basic.cancel consumer_tag=c")
        .server(method(1, spec::basic::cancel_ok{"c"}) + delivery(1))
        .event("reply 1.1 #3 basic.cancel-ok consumer_tag=c")
        .event(delivered(1))
        .check(waiting(1))
        .replay();
    consuming(true)
        .server(raw_method(1, {60, 30},
                           "\x01"
                           "c\x01"s) +
                delivery(1))
        .expect("1 basic.cancel consumer_tag=c")
        .event("consumer_cancelled 1.1 c")
        .event(delivered(1))
        .check(waiting(1))
        .replay();
}
