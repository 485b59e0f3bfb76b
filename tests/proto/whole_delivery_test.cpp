#include <taskwire/proto/whole_delivery.hpp>

#include <doctest/doctest.h>

#include <string>

#include <support/frames.hpp>

using namespace std::string_literals;
using namespace taskwire;
using namespace taskwire::test;
using spec::basic::deliver;

namespace {

constexpr deliver to_a{"a", 7, true, "x", "q"};
constexpr frame_limits small_frames{100, 100};

struct reading {
    deliver method;
    proto::content message;
    std::size_t size = 0;

    explicit reading(std::string_view bytes) {
        proto::connection_options options;
        options.message_size_max = 50;
        size = read_whole_delivery(bytes, small_frames, options, method, message);
    }
};

} // namespace

TEST_CASE("a delivery that has come whole is read at once, and what follows it is not touched") {
    const spec::basic::properties properties{.content_type = "text", .priority = std::uint8_t{3}};
    const auto bytes = message(5, to_a, "task", properties);
    for (const auto& behind : {""s, "\x01"s, bytes}) {
        const auto together = bytes + behind;
        const reading whole{together};
        CHECK(whole.size == bytes.size());
        CHECK(whole.method == to_a);
        CHECK(whole.message.body == "task");
        CHECK(whole.message.body_memory == nullptr);
        CHECK(whole.message.properties == properties);
        CHECK(whole.message.property_list == "\x88\0\x04text\x03"s);
    }
}

TEST_CASE("anything else goes the long way") {
    const auto head = method(5, to_a);
    const auto list = "\x10\0\x02"s;
    const auto valid = head + raw_header(5, 60, 0, 4, list) + body(5, "task");
    REQUIRE(reading{valid}.size == valid.size());
    for (std::size_t size = 0; size < valid.size(); ++size)
        CHECK(reading{std::string_view{valid}.substr(0, size)}.size == 0);

    const auto goes_short = [](const std::string& bytes) { return reading{bytes}.size != 0; };
    const auto four = body(5, "task");
    CHECK_FALSE(goes_short(method(5, spec::basic::return_{312, "", "x", "q"}) +
                           raw_header(5, 60, 0, 4, list) + four));
    CHECK_FALSE(goes_short(head + four + raw_header(5, 60, 0, 4, list)));
    CHECK_FALSE(goes_short(head + raw_header(6, 60, 0, 4, list) + four));
    CHECK_FALSE(goes_short(head + raw_header(5, 60, 0, 4, list) + body(6, "task")));
    CHECK_FALSE(goes_short(head + raw_header(5, 50, 0, 4, list) + four));
    CHECK_FALSE(goes_short(head + raw_header(5, 60, 1, 4, list) + four));
    CHECK_FALSE(goes_short(head + raw_header(5, 60, 0, 8, list) + four + four));
    CHECK_FALSE(goes_short(head + raw_header(5, 60, 0, 3, list) + four));
    CHECK_FALSE(goes_short(head + raw_header(5, 60, 0, 0, list)));
    CHECK_FALSE(goes_short(head + raw_header(5, 60, 0, 4, "\x10\0"s) + four));
    CHECK_FALSE(goes_short(message(5, to_a, std::string(51, 'x')))); // above message_size_max
    CHECK(goes_short(message(5, to_a, std::string(50, 'x'))));
    for (const auto end : {head.size(), valid.size() - four.size(), valid.size()}) {
        auto broken = valid;
        broken[end - 1] = 'x'; // the end octet of each frame
        CHECK_FALSE(goes_short(broken));
    }
    auto padded = valid;
    padded.insert(head.size() - 1, 1, '\0');
    ++padded[6];
    CHECK_FALSE(goes_short(padded)); // arguments must use all bytes
}

TEST_CASE("the peer's limits on frames hold") {
    const auto padding = [](std::size_t size) { return "\0\0"s + std::string(size - 14, 'x'); };
    const auto of = [&](std::size_t size) {
        return method(5, to_a) + raw_header(5, 60, 0, 1, padding(size)) + body(5, "t");
    };
    CHECK(reading{of(100)}.size != 0);
    CHECK(reading{of(101)}.size == 0);
}
