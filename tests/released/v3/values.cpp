/// The options, enumerators and members of machines that main 96ad1a8 added.
#include <doctest/doctest.h>

#include <type_traits>

#include <taskwire/proto/connection.hpp>
#include <taskwire/proto/stream_position.hpp>
#include <taskwire/proto/topology.hpp>
#include <taskwire/run_options.hpp>

namespace taskwire::v3_values {
namespace {

using namespace std::chrono_literals;

static_assert(std::is_same_v<std::underlying_type_t<on_drain>, int>);
static_assert(static_cast<int>(on_drain::finish_received) == 0);
static_assert(static_cast<int>(on_drain::finish_started) == 1);

TEST_CASE("v3: the options of a run keep their members in order") {
    const run_options run{2, on_throw::requeue, 1s, 2s, on_drain::finish_started, 3};
    CHECK((run.on_drain == on_drain::finish_started && run.deferred_count_max == 3));
    CHECK(run_options{}.on_drain == on_drain::finish_received);
}

TEST_CASE("v3: whether a queue is a stream") {
    proto::stream_position position;
    CHECK((position.is_in_doubt({}) && !position.is_certain({})));
    position.assume_no_stream();
    CHECK_FALSE(position.is_in_doubt({}));
    const table probe = proto::stream_position::probe();
    CHECK(probe.find("x-stream-offset").has_value());
    position.probed({});
    CHECK(position.is_certain({}));

    proto::topology record;
    CHECK_FALSE(record.is_declared_as_non_stream("q"));
    record.note({.number = 1, .epoch = 1}, proto::encode_method(spec::queue::declare{.queue = "q"}),
                proto::encode_method(spec::queue::declare_ok{.queue = "q"}).arguments);
    CHECK(record.is_declared_as_non_stream("q"));
}

TEST_CASE("v3: whether a delivery can be settled") {
    const proto::connection machine{{}, time_point{}};
    CHECK_FALSE(machine.is_unacknowledged({.number = 1, .epoch = 1}, 1));
}

} // namespace
} // namespace taskwire::v3_values
