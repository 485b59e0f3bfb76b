#include <queues/broker/broker_facts.hpp>

#include <taskwire/detail/broker/broker_version.hpp>

#include <doctest/doctest.h>

using taskwire::table;
using taskwire::detail::broker_version;
using taskwire::detail::describe_broker;
using taskwire::detail::facts_for;
using taskwire::detail::version_of;
using taskwire::tools::dead_letter_warning;

namespace {

broker_version of(const char* version) {
    const table properties{{"product", "RabbitMQ"}, {"version", version}};
    return version_of(properties);
}

} // namespace

TEST_CASE("versions are read from the server's properties") {
    CHECK(of("3.10.8") == broker_version{3, 10, 8});
    CHECK(of("4.0.5") == broker_version{4, 0, 5});
    CHECK(of("4.3.0-rc.1") == broker_version{4, 3, 0});
    CHECK(of("4.3.6+3.g12ab") == broker_version{4, 3, 6});
    CHECK(of("4") == broker_version{4, 0, 0});
}

TEST_CASE("versions compare as numbers, not as text") {
    CHECK(of("3.10.8") > of("3.9.29"));
    CHECK(of("3.13.7") < of("4.0.0"));
    CHECK(of("4.3.10") > of("4.3.6"));
}

TEST_CASE("the version of another product is not taken for RabbitMQ's") {
    const table lavinmq{{"product", "LavinMQ"}, {"platform", "Crystal 1.20"}, {"version", "4.3.0"}};
    CHECK(version_of(lavinmq) == broker_version{});
    CHECK(dead_letter_warning(describe_broker(lavinmq)).starts_with("the broker is LavinMQ"));
    const table renamed{{"product", "Acme"}, {"platform", "Erlang/OTP 27"}, {"version", "4.3.0"}};
    CHECK(version_of(renamed) == broker_version{4, 3, 0});
    CHECK(dead_letter_warning(describe_broker(renamed)).empty());
}

TEST_CASE("a broker that does not tell its version counts as the oldest") {
    CHECK(version_of({}) == broker_version{});
    CHECK(of("") == broker_version{});
    CHECK(of("unknown") < of("0.0.1"));
    const table number{{"version", 4}};
    CHECK(version_of(number) == broker_version{});
}

TEST_CASE("an unknown broker gets no feature of a later RabbitMQ, and no workaround") {
    const auto facts = describe_broker({});
    CHECK_FALSE(facts.has_free_requeue);
    CHECK_FALSE(facts.can_disable_delivery_limit);
    CHECK_FALSE(facts.discards_at_negative_limit);
    CHECK_FALSE(facts.honours_consumer_timeout);
    CHECK_FALSE(facts.has_update_secret);
    CHECK_FALSE(facts.priorities_delay_expiry);
    CHECK_FALSE(facts.has_auto_delete_race);
    CHECK_FALSE(facts.counts_direct_replies_as_unroutable);
    CHECK(facts.leaks_own_dead_letters);
    CHECK(facts.policy_overrides_expires);
}

TEST_CASE("facts change at the releases between those that broker.facts probes") {
    CHECK_FALSE(facts_for({3, 7, 28}).has_update_secret);
    CHECK(facts_for({3, 8, 0}).has_update_secret);
    CHECK(facts_for({3, 11, 19}).leaks_own_dead_letters);
    CHECK_FALSE(facts_for({3, 11, 20}).leaks_own_dead_letters);
    CHECK(facts_for({3, 12, 1}).leaks_own_dead_letters);
    CHECK_FALSE(facts_for({3, 12, 2}).leaks_own_dead_letters);
    CHECK_FALSE(facts_for({3, 12, 6}).classic_skips_quorum_tuning_policy);
    CHECK(facts_for({3, 12, 7}).classic_skips_quorum_tuning_policy);
    CHECK(facts_for({4, 1, 8}).counts_direct_replies_as_unroutable);
    CHECK_FALSE(facts_for({4, 1, 8}).has_auto_delete_race);
    CHECK(facts_for({4, 2, 0}).has_auto_delete_race);
    CHECK_FALSE(facts_for({4, 3, 0}).classic_has_consumer_timeout);
    CHECK_FALSE(facts_for({4, 4, 2}).classic_has_consumer_timeout);
    CHECK_FALSE(facts_for({4, 3, 9}).honours_delivery_time);
    CHECK(facts_for({4, 4, 0}).honours_delivery_time);
    CHECK_FALSE(facts_for({4, 4, 2}).has_acquired_limit);
    CHECK(facts_for({4, 5, 0}).has_acquired_limit);
}
