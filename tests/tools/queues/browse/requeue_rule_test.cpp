#include <queues/browse/requeue_rule.hpp>

#include <taskwire/detail/broker/broker_version.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::browse {

TEST_CASE("a requeue in a quorum queue is free only on RabbitMQ 4.3 and 4.4") {
    const auto is_counted = [](limit_effect effect, detail::broker_version version) {
        return requeue_rule(effect, detail::facts_for(version)).is_counted();
    };
    CHECK(is_counted(limit_effect::moves, {4, 2, 5}));
    CHECK_FALSE(is_counted(limit_effect::moves, {4, 3, 0}));
    CHECK_FALSE(is_counted(limit_effect::drops, {4, 4, 2}));
    CHECK(is_counted(limit_effect::drops, {4, 5, 0}));
    CHECK_FALSE(is_counted(limit_effect::none, {4, 5, 0}));
}

} // namespace taskwire::tools::browse
