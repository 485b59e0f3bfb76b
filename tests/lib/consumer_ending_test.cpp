#include <doctest/doctest.h>

#include <taskwire/detail/consuming/consumer_ending.hpp>
#include <taskwire/proto/topology.hpp>

namespace taskwire::test {
namespace {

using detail::declared_queue;
using detail::plan_ending;
using detail::unseen_deliveries;
using proto::close_barrier;

declared_queue declared_with(const table& arguments, bool is_durable = true) {
    proto::topology topology;
    const spec::queue::declare method{.queue = "q", .durable = is_durable, .arguments = arguments};
    topology.note({1, 1}, proto::encode_method(method),
                  proto::encode_method(spec::queue::declare_ok{"q", 0, 0}).arguments);
    return {topology, "q"};
}

detail::queue_facts on_4_3(const declared_queue& declared = {}) {
    return {.declared = declared, .has_free_requeue = true};
}

declared_queue single_active(std::string_view type = "quorum") {
    return declared_with({{"x-queue-type", type}, {"x-single-active-consumer", true}});
}

TEST_CASE("only a declaration can rule out a quorum queue") {
    CHECK(declared_queue{}.may_be_quorum);
    CHECK(declared_with({}).may_be_quorum); // the virtual host may have that default
    CHECK(declared_with({{"x-queue-type", "quorum"}}).may_be_quorum);
    CHECK_FALSE(declared_with({{"x-queue-type", "classic"}}).may_be_quorum);
    CHECK_FALSE(declared_with({}, false).may_be_quorum);
}

TEST_CASE("a declaration gives the consumer timeout") {
    CHECK_FALSE(declared_with({}).consumer_timeout);
    CHECK(declared_with({{"x-consumer-timeout", 60'000}}).consumer_timeout ==
          std::chrono::minutes{1});
}

TEST_CASE(
    "an attempt is the last one at the limit of a quorum queue without a dead-letter exchange") {
    CHECK(declared_queue{}.is_last_attempt(20));
    CHECK_FALSE(declared_queue{}.is_last_attempt(19));
    CHECK_FALSE(declared_queue{}.is_last_attempt(21)); // so the queue has another limit
    CHECK(declared_with({{"x-delivery-limit", 0}}).is_last_attempt(0));
    CHECK_FALSE(declared_with({{"x-delivery-limit", -1}}).is_last_attempt(20));
    CHECK_FALSE(declared_with({{"x-dead-letter-exchange", ""}}).is_last_attempt(20));
    CHECK_FALSE(declared_with({{"x-queue-type", "classic"}}).is_last_attempt(20));
}

TEST_CASE("no order is worth a message's last attempt") {
    auto queue = on_4_3(single_active());
    queue.has_last_attempt = true;
    for (const auto choice : {on_close::automatic, on_close::keep_order}) {
        const auto ending = plan_ending({.on_close = choice}, queue);
        CHECK_FALSE(ending.keeps_order);
        CHECK(ending.unseen == unseen_deliveries::cancel_and_requeue);
    }
}

TEST_CASE("with consumer priorities in a quorum queue, only keep_order ends without a cancel") {
    auto queue = on_4_3();
    queue.uses_priorities = true;
    for (const declared_queue& declared : {single_active(), declared_queue{}}) {
        queue.declared = declared;
        CHECK_FALSE(plan_ending({}, queue).keeps_order);
        CHECK(plan_ending({}, queue).unseen == unseen_deliveries::cancel_and_requeue);
        CHECK(plan_ending({.on_close = on_close::keep_order}, queue).keeps_order);
    }
    queue.declared = single_active("classic");
    CHECK(plan_ending({}, queue).keeps_order);
}

TEST_CASE("an order that was asked for or declared rules out every cancel, at any prefetch") {
    for (const int count : {0, 1, 32, 33, 500}) {
        const auto prefetch = static_cast<std::uint16_t>(count);
        auto endangered = on_4_3();
        endangered.has_endangered_delivery = true;
        const auto asked =
            plan_ending({.prefetch_count = prefetch, .on_close = on_close::keep_order}, endangered);
        const auto declared = plan_ending({.prefetch_count = prefetch}, on_4_3(single_active()));
        for (const auto& ending : {asked, declared}) {
            CHECK(ending.keeps_order);
            CHECK_FALSE(ending.may_cancel_early);
            CHECK(ending.unseen == unseen_deliveries::requeue_if_cancelled);
        }
        CHECK(asked.barrier == close_barrier::none);
        CHECK(declared.barrier == close_barrier::standby);
    }
}

TEST_CASE("keep_attempts gives up a declared order only in a queue that counts attempts") {
    const consumer_options options{.on_close = on_close::keep_attempts};
    const auto ending = plan_ending(options, on_4_3(single_active()));
    CHECK_FALSE(ending.keeps_order);
    CHECK(ending.unseen == unseen_deliveries::cancel_and_requeue);
    CHECK(plan_ending(options, on_4_3(single_active("classic"))).keeps_order);
    CHECK_FALSE(plan_ending(options, {.declared = single_active()}).keeps_order);
}

TEST_CASE("automatic cancels to requeue in a declared queue, or for an endangered message") {
    CHECK(plan_ending({}, on_4_3(declared_with({}))).unseen ==
          unseen_deliveries::cancel_and_requeue);
    auto unknown = on_4_3();
    CHECK(plan_ending({}, unknown).unseen == unseen_deliveries::requeue_if_cancelled);
    CHECK(plan_ending({}, unknown).barrier == close_barrier::cancel);
    CHECK_FALSE(plan_ending({}, unknown).keeps_order);
    unknown.has_endangered_delivery = true;
    CHECK(plan_ending({}, unknown).unseen == unseen_deliveries::cancel_and_requeue);
}

TEST_CASE("nothing is requeued with plain or no_ack, for a stream, or before RabbitMQ 4.3") {
    const auto plain = plan_ending({.on_close = on_close::plain}, on_4_3(single_active()));
    const auto no_ack = plan_ending({.no_ack = true}, on_4_3(single_active()));
    const consumer_options keeping{.on_close = on_close::keep_attempts};
    const auto stream = plan_ending(keeping, {.is_likely_stream = true, .has_free_requeue = true});
    for (const auto& ending : {plain, no_ack, stream, plan_ending(keeping, {})}) {
        CHECK(ending.unseen == unseen_deliveries::leave);
        CHECK(ending.barrier == close_barrier::cancel);
        CHECK_FALSE(ending.keeps_order);
    }
    CHECK_FALSE(plain.awaits_commit);
    CHECK(no_ack.may_cancel_early);
}

TEST_CASE("a consumer is cancelled early only if the close needs no barrier") {
    CHECK(plan_ending({.prefetch_count = 32}, {}).may_cancel_early);
    CHECK_FALSE(plan_ending({.prefetch_count = 33}, {}).may_cancel_early);
    CHECK_FALSE(plan_ending({.prefetch_count = 0}, {}).may_cancel_early);
}

} // namespace
} // namespace taskwire::test
