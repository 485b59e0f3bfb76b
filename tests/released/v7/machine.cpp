/// What main 1ac890dd added to `proto::connection`. When a close cancels a consumer, and how long
/// it waits for a commit, are not frozen.
#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include <taskwire/proto/connection.hpp>

// Programs declare this without its header, so it may not become an alias.
namespace taskwire::proto {
class commit_wait;
} // namespace taskwire::proto

namespace taskwire::v7_machine {
namespace {

using namespace std::chrono_literals;
using namespace std::string_view_literals;

constexpr time_point start = time_point{} + 1h;

template <class Method>
std::string encode_frame(std::uint16_t channel_number, const Method& method) {
    const std::size_t size = proto::encode_method(method).arguments.size();
    std::string bytes(proto::method_frame_overhead + size, '\0');
    proto::put_method(bytes.data(), channel_number, method, size);
    return bytes;
}

/// A connection whose channel 1 has a consumer with unlimited prefetch.
struct consuming_connection {
    proto::connection machine{{}, start};
    proto::channel_id id;

    explicit consuming_connection(std::uint64_t delivery_count) {
        receive(encode_frame(0, spec::connection::start{.version_major = 0,
                                                        .version_minor = 9,
                                                        .mechanisms = "PLAIN",
                                                        .locales = "en_US"}));
        receive(encode_frame(0, spec::connection::tune{.channel_max = 9, .frame_max = 131'072}));
        receive(encode_frame(0, spec::connection::open_ok{}));
        id = machine.open_channel(start).channel;
        receive(encode_frame(1, spec::channel::open_ok{}));
        machine.request(id, spec::basic::consume{.queue = "q", .consumer_tag = "c"}, start);
        receive(encode_frame(1, spec::basic::consume_ok{.consumer_tag = "c"}));
        constexpr auto empty_content = "\2\0\1\0\0\0\16\0\74\0\0\0\0\0\0\0\0\0\0\0\0\316"sv;
        for (std::uint64_t tag = 1; tag <= delivery_count; ++tag)
            receive(encode_frame(1, spec::basic::deliver{.consumer_tag = "c", .delivery_tag = tag})
                        .append(empty_content));
        REQUIRE(machine.unacknowledged_count(id) == delivery_count);
    }

    std::string take_output() {
        while (machine.poll() != nullptr) {
        }
        std::string bytes;
        for (auto pieces = machine.output(); !pieces.empty(); pieces = machine.output()) {
            bytes += pieces.front();
            machine.sent(pieces.front().size(), start);
        }
        return bytes;
    }

    /// Discards the output before and after it.
    void receive(std::string_view bytes) {
        take_output();
        while (!bytes.empty()) {
            const std::span<char> input = machine.input();
            const std::size_t size = std::min(input.size(), bytes.size());
            std::copy_n(bytes.data(), size, input.data());
            machine.received(size, start);
            bytes.remove_prefix(size);
            take_output();
        }
    }

    /// Sends one frame for each delivery, and cancels the consumer halfway.
    void acknowledge_and_cancel(std::uint64_t count) {
        for (std::uint64_t tag = 1; tag <= count; ++tag) {
            if (tag == count / 2) {
                machine.request(id, spec::basic::cancel{.consumer_tag = "c"}, start);
                receive(encode_frame(1, spec::basic::cancel_ok{.consumer_tag = "c"}));
            }
            REQUIRE_FALSE(machine.send(id, spec::basic::ack{.delivery_tag = tag}));
        }
        take_output();
    }

    bool sends(std::string_view bytes) { return take_output().find(bytes) != std::string::npos; }
};

TEST_CASE("v7: acknowledgements of the oldest deliveries share a frame") {
    consuming_connection peer{6};
    CHECK(peer.machine.used_prefetch(peer.id) == 6);
    for (const std::uint64_t tag : {1U, 2U, 3U, 5U})
        CHECK_FALSE(peer.machine.ack_merged(peer.id, tag));
    CHECK(peer.take_output() ==
          encode_frame(1, spec::basic::ack{3, true}) + encode_frame(1, spec::basic::ack{5, false}));
    CHECK(peer.machine.used_prefetch(peer.id) == 2);
    CHECK(peer.machine.ack_merged(peer.id, 7) == errc::unknown_delivery_tag);
    peer.machine.close_channel(peer.id, start);
    CHECK(peer.machine.ack_merged(peer.id, 4) == errc::stale_delivery);
}

TEST_CASE("v7: a declaration without a reply") {
    consuming_connection peer{0};
    CHECK(peer.machine.declare_no_wait(peer.id, {.queue = "q", .durable = true}));
    CHECK(peer.take_output() == "\1\0\1\0\0\0\15\0\62\0\12\0\0\1q\22\0\0\0\0\316"sv);
    peer.machine.close_channel(peer.id, start);
    CHECK_FALSE(peer.machine.declare_no_wait(peer.id, {.queue = "q"}));
}

TEST_CASE("v7: seen deliveries are rejected, and unseen ones are nacked") {
    consuming_connection peer{3};
    peer.machine.requeue_unseen(peer.id, 1, true, start);
    CHECK(peer.sends(encode_frame(1, spec::basic::reject{1, true}) +
                     encode_frame(1, spec::basic::nack{0, true, true})));
    CHECK(peer.machine.unacknowledged_count(peer.id) == 0);
}

TEST_CASE("v7: only a quorum queue needs a wait for its commit, and that wait can be limited") {
    constexpr auto channel_close = "\0\24\0\50\0\310"sv; // with the reply code 200
    consuming_connection peer{100};
    CHECK_FALSE(peer.machine.needs_commit_wait(peer.id, start));
    peer.acknowledge_and_cancel(100);
    CHECK(peer.machine.may_hold_back_settlements(peer.id));
    CHECK(peer.machine.needs_commit_wait(peer.id, start));

    SUBCASE("another type of queue") {
        peer.machine.set_quorum_possible(peer.id, false);
        CHECK_FALSE(peer.machine.needs_commit_wait(peer.id, start));
        peer.machine.close_channel(peer.id, start);
    }
    SUBCASE("a limit for one close") {
        peer.machine.close_channel(peer.id, start);
        CHECK_FALSE(peer.sends(channel_close));
        peer.machine.limit_commit_wait(peer.id, start + 1ms);
        CHECK((peer.machine.deadline() <= start + 1ms));
        peer.machine.on_deadline(start + 1ms);
    }
    SUBCASE("a limit for later closes") {
        peer.machine.limit_commit_wait({}, start);
        peer.machine.close_channel(peer.id, start);
    }
    CHECK(peer.sends(channel_close));
}

} // namespace
} // namespace taskwire::v7_machine
