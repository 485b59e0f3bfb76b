#include <doctest/doctest.h>

#include "consuming.hpp"

using namespace taskwire;
using namespace taskwire::test;

namespace {

constexpr auto flushing_cancel = "1 basic.cancel consumer_tag=c";
constexpr auto channel_bye = "1 channel.close reply_code=200 reply_text=bye";
constexpr auto connection_bye = "0 connection.close reply_code=200 reply_text=bye";

script acknowledged(int count) {
    auto talk = consuming();
    for (int each = 1; each <= count; ++each) {
        const auto tag = static_cast<std::uint64_t>(each);
        talk.server(delivery(tag)).event(delivered(each));
        talk.client([tag](world& w) { w.send(one, ack{tag}); });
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
