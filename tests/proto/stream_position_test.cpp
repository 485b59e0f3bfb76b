#include <taskwire/proto/stream_position.hpp>

#include <doctest/doctest.h>

using namespace taskwire;
using proto::stream_position;

namespace {

constexpr timestamp start{1'000};

/// The offset at which a consumer with these arguments begins.
std::optional<std::int64_t> offset_of(stream_position& place, const table& wanted = {}) {
    const table arguments = place.begin(wanted, start, true);
    const auto offset = arguments.find("x-stream-offset");
    return offset ? offset->as_integer() : std::nullopt;
}

} // namespace

TEST_CASE("a stream's consumer goes on behind all that is settled") {
    stream_position place;
    CHECK(!offset_of(place)); // nothing has come: it begins as it was asked to
    for (std::uint64_t tag = 1; tag <= 4; ++tag)
        place.delivered(tag, 100 + tag);
    SUBCASE("with nothing settled all comes again") {
        CHECK(offset_of(place) == 101);
    }
    SUBCASE("what was settled out of turn does not hide what was not") {
        place.settled(1, false);
        place.settled(3, false);
        CHECK(offset_of(place) == 102);
    }
    SUBCASE("several settled at once") {
        place.settled(3, true);
        CHECK(offset_of(place) == 104);
    }
    SUBCASE("all settled") {
        place.settled(2, false);
        place.settled(4, true);
        place.settled(4, false); // twice, or an unknown one, changes nothing
        CHECK(offset_of(place) == 105);
        CHECK(offset_of(place) == 105); // lost again, before anything came
        place.delivered(1, 105);        // a new channel counts anew
        CHECK(offset_of(place) == 105);
    }
}

TEST_CASE("deliveries that the program has yet to take do not come again on their channel") {
    stream_position place;
    for (std::uint64_t tag = 1; tag <= 4; ++tag)
        place.delivered(tag, 100 + tag);
    place.settled(2, true);
    const auto offset_after = [&](std::uint64_t last_seen_tag) {
        return place.begin({}, start, true, last_seen_tag).get<std::int64_t>("x-stream-offset");
    };
    CHECK(offset_after(2) == 105);
    SUBCASE("unless it has taken one and left it unsettled") {
        CHECK(offset_after(3) == 103);
    }
    SUBCASE("but they do on the next one") {
        place.rewind();
        CHECK(offset_after(0) == 103);
    }
}

TEST_CASE("a stream that is declared again is read from its start") {
    stream_position place;
    place.restart({});
    CHECK(!offset_of(place)); // nothing says that the queue is a stream
    place.delivered(1, 100);
    place.restart({});
    CHECK(offset_of(place) == 0);
}

TEST_CASE("the offset replaces the one that was asked for, and nothing else") {
    for (const table_value& first : {table_value{"first"}, table_value{"last"}, table_value{"next"},
                                     table_value{"5m"}, table_value{7}, table_value{start}}) {
        const table wanted{{"x-stream-offset", first}, {"x-priority", 1}};
        stream_position place;
        CHECK(place.begin(wanted, start, false) == wanted);
        place.delivered(1, 41);
        place.settled(1, false);
        const table expected{{"x-priority", 1}, {"x-stream-offset", std::int64_t{42}}};
        CHECK(place.begin(wanted, start, false) == expected);
    }
}

TEST_CASE("at the end of a stream to which nothing has come, the time of the first begin counts") {
    const table wanted{{"x-stream-offset", "next"}};
    const table expected{{"x-stream-offset", start}};
    stream_position place;
    CHECK(place.begin(wanted, start, false) == wanted);
    CHECK(place.begin(wanted, timestamp{2'000}, false) == expected);
    CHECK(place.begin(wanted, timestamp{3'000}, false) == expected);
}

TEST_CASE("without an offset a consumer begins at the end, if the queue is a stream") {
    const table from_start{{"x-stream-offset", start}};
    const proto::close_reason refusal{reply_code::precondition_failed,
                                      "PRECONDITION_FAILED - invalid arg 'x-stream-offset'", true,
                                      spec::basic::consume::id};
    stream_position place;
    CHECK(place.begin({}, start, true).empty());
    const auto again = [&](bool may_retry) { return place.begin({}, timestamp{2'000}, may_retry); };
    CHECK(place.is_in_doubt({}));
    SUBCASE("a guess") {
        CHECK(again(false).empty());
        CHECK(again(true) == from_start);
        CHECK(place.refused(refusal));
        CHECK(again(true).empty());
    }
    SUBCASE("the broker accepts a probe") {
        place.probed({});
        CHECK(again(false) == from_start);
    }
    SUBCASE("it refuses the probe") {
        place.probed(refusal);
        CHECK(again(true).empty());
    }
    SUBCASE("the probe fails for another reason") {
        place.probed({errc::channels_exhausted, {}, false, {}});
        CHECK(place.is_in_doubt({}));
    }
    SUBCASE("it is assumed to be none, until a delivery has an offset") {
        place.assume_no_stream();
        CHECK(again(true).empty());
        place.delivered(1, 7);
        CHECK(offset_of(place) == 7);
    }
}

TEST_CASE("an offset that was not asked for is named only when a refusal can be outlived") {
    const proto::close_reason refusal{
        reply_code::precondition_failed,
        "PRECONDITION_FAILED - invalid arg 'x-stream-offset' for queue", true,
        spec::basic::consume::id};
    stream_position place;
    place.delivered(1, 7);
    CHECK(place.begin({}, start, false).empty());
    CHECK(offset_of(place) == 7);
    CHECK(!place.refused({reply_code::not_found, refusal.text, true, refusal.method}));
    CHECK(place.refused(refusal));
    CHECK(!place.is_possible());
    CHECK(!offset_of(place));
    CHECK(!place.refused(refusal)); // it is for another reason
}

TEST_CASE("a delivery without an offset comes from no stream") {
    stream_position place;
    place.delivered(1, 7); // it was copied from one
    place.delivered(2, std::nullopt);
    CHECK(!place.is_possible());
    CHECK(!offset_of(place));
}
