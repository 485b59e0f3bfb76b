#include <doctest/doctest.h>

#include <map>
#include <string>
#include <vector>

#include <support/print.hpp>
#include <taskwire/proto/topology.hpp>

/// Entries that the broker refuses when they are declared again: for a while, or by closing the
/// connection.
using namespace taskwire;
using namespace taskwire::proto;
namespace x = spec::exchange;
namespace q = spec::queue;

namespace {

using lines = std::vector<std::string>;
using refusals = std::map<std::string, close_reason>; ///< by the request

const close_reason locked{reply_code::resource_locked,
                          "RESOURCE_LOCKED - cannot obtain exclusive access to locked queue", true,
                          q::declare::id};
const close_reason node_down{reply_code::not_found,
                             "NOT_FOUND - home node 'rabbit@b' of durable queue 'jobs' in vhost "
                             "'/' is down or inaccessible",
                             true, q::declare::id};
const close_reason unknown_type{reply_code::command_invalid,
                                "COMMAND_INVALID - unknown exchange type 'x-random'", true,
                                x::declare::id};
const close_reason no_exchange{reply_code::not_found, "NOT_FOUND - no exchange 'late' in vhost '/'",
                               true, q::bind::id};

struct refusing_topology {
    topology record;

    template <class Method>
    void note(const Method& method) {
        record.note({1, 7}, encode_method(method), encode_method(reply).arguments);
    }
    /// Answers the rest of a replay; refuses the requests in `refused`.
    lines go_on(const refusals& refused = {}) {
        lines sent;
        while (const auto method = record.next_step()) {
            sent.push_back(test::text_of_method(method->id, method->arguments));
            if (const auto found = refused.find(sent.back()); found != refused.end())
                record.step_failed(found->second);
            else
                record.step_succeeded(encode_method(reply).arguments);
        }
        return sent;
    }
    lines replay(const refusals& refused = {}) {
        record.begin_replay();
        return go_on(refused);
    }
    lines retry(const refusals& refused = {}, bool is_last = false) {
        record.begin_retry(is_last);
        return go_on(refused);
    }

    lines rebind(const refusals& refused = {}) {
        record.begin_rebind();
        return go_on(refused);
    }

    q::declare_ok reply{.queue = "amq.gen-1"};
};

lines texts_of(const std::vector<topology::failure>& failures) {
    lines result;
    for (const auto& each : failures)
        result.push_back(test::text_of_method(each.method.id, each.method.arguments));
    return result;
}

} // namespace

TEST_CASE("what is refused for a while is put off with its bindings, and then tried again") {
    refusing_topology d;
    d.note(q::declare{.queue = "mine", .durable = false, .exclusive = true});
    d.note(q::declare{.queue = "jobs", .durable = true});
    d.note(q::bind{"mine", "in", "1", {}});
    d.note(q::bind{"jobs", "in", "2", {}});
    const refusals refused{{"queue.declare queue=mine exclusive", locked}};
    const lines put_off{"queue.declare queue=mine exclusive",
                        "queue.bind queue=mine exchange=in routing_key=1"};
    CHECK(d.replay(refused) == lines{"queue.declare queue=mine exclusive",
                                     "queue.declare queue=jobs durable",
                                     "queue.bind queue=jobs exchange=in routing_key=2"});
    CHECK(texts_of(d.record.replay().put_off) == put_off);
    CHECK(d.record.replay().failures.empty());
    CHECK_FALSE(d.record.is_complete());
    CHECK(d.record.is_put_off("mine"));
    CHECK_FALSE(d.record.is_put_off("jobs"));

    CHECK(d.retry(refused) == lines{put_off[0]});
    CHECK(texts_of(d.record.replay().put_off) == put_off);
    CHECK(d.retry() == put_off);
    CHECK(d.record.replay().restored == 2);
    CHECK(d.record.is_complete());
    CHECK(d.retry().empty());
}

TEST_CASE("in the end what is still refused fails") {
    refusing_topology d;
    d.note(q::declare{.queue = "jobs", .durable = true});
    d.note(q::bind{"jobs", "in", "1", {}});
    const refusals refused{{"queue.declare queue=jobs durable", node_down},
                           {"queue.bind queue=jobs exchange=in routing_key=1", node_down}};
    d.replay(refused);
    CHECK_FALSE(d.record.is_complete());
    CHECK(d.retry(refused, true).size() == 2); // the queue may exist nevertheless
    CHECK(d.record.replay().failures.size() == 2);
    CHECK(d.record.is_complete());
    d.record.begin_replay(true);
    d.go_on(refused);
    CHECK(d.record.is_complete());
}

TEST_CASE("a queue that is exclusive to somebody else is not waited for") {
    refusing_topology d;
    d.note(q::declare{.queue = "jobs", .durable = false});
    d.replay({{"queue.declare queue=jobs", locked}});
    CHECK(d.record.is_complete());
    CHECK(d.record.replay().failures.size() == 1);
}

TEST_CASE("what was put off and is deleted meanwhile, or with a new connection, is not retried") {
    refusing_topology d;
    d.note(q::declare{.queue = "mine", .durable = false, .exclusive = true});
    d.note(q::declare{.queue = "other", .durable = false, .exclusive = true});
    const refusals refused{{"queue.declare queue=mine exclusive", locked},
                           {"queue.declare queue=other exclusive", locked}};
    d.replay(refused);
    d.note(q::delete_{.queue = "mine"});
    CHECK(d.retry(refused) == lines{"queue.declare queue=other exclusive"});
    CHECK(d.replay() == lines{"queue.declare queue=other exclusive"});
    CHECK(d.record.is_complete());
}

TEST_CASE("an entry that ends the connection is set aside, and told in each replay") {
    refusing_topology d;
    d.note(x::declare{.exchange = "any", .type = "x-random", .durable = false});
    d.note(q::declare{.queue = "jobs", .durable = false});
    d.record.begin_replay();
    REQUIRE(d.record.next_step());
    d.record.step_was_fatal(unknown_type);
    for (int i = 0; i < 2; ++i) {
        CHECK(d.replay() == lines{"queue.declare queue=jobs"});
        const auto& failures = d.record.replay().failures;
        CHECK(texts_of(failures) == lines{"exchange.declare exchange=any type=x-random"});
        CHECK(failures.at(0).why.text == unknown_type.text);
    }
    d.note(x::declare{
        .exchange = "any", .type = "x-random", .durable = false}); // the broker takes it again
    CHECK(d.replay().size() == 2);
    CHECK(d.record.replay().failures.empty());
}

TEST_CASE("a binding that ends the connection is set aside until it is bound anew") {
    refusing_topology d;
    d.note(q::bind{"jobs", "in", "1", {}});
    d.record.begin_replay();
    REQUIRE(d.record.next_step());
    d.record.step_was_fatal(unknown_type);
    CHECK(d.replay().empty());
    d.note(q::bind{"jobs", "in", "1", {}});
    CHECK(d.replay().size() == 1);
}

TEST_CASE("a server-named queue that outlives its connection is replaced only if it is missing") {
    refusing_topology d;
    d.note(q::declare{});
    d.note(q::bind{"amq.gen-1", "in", "1", {}});
    d.reply.queue = "amq.gen-2";
    const std::string lookup = "queue.declare queue=amq.gen-1 passive durable";
    const std::string binding = "queue.bind queue=amq.gen-1 exchange=in routing_key=1";
    CHECK(d.replay() == lines{lookup, binding});
    CHECK(d.replay({{lookup, node_down}}) == lines{lookup});
    CHECK(d.retry() == lines{lookup, binding});
    CHECK(d.record.present_name("amq.gen-1") == "amq.gen-1");

    const close_reason missing{reply_code::not_found,
                               "NOT_FOUND - no queue 'amq.gen-1' in vhost '/'", true,
                               q::declare::id};
    CHECK(d.replay({{lookup, missing}}) ==
          lines{lookup, "queue.declare durable",
                "queue.bind queue=amq.gen-2 exchange=in routing_key=1"});
    CHECK(d.record.replay().failures.empty());
    CHECK(d.replay().front() == "queue.declare queue=amq.gen-2 passive durable");
}

TEST_CASE("with a server-named queue that ends the connection its bindings are set aside") {
    refusing_topology d;
    d.note(q::declare{.durable = false, .auto_delete = true});
    d.note(q::bind{"amq.gen-1", "in", "1", {}});
    d.record.begin_replay();
    REQUIRE(d.record.next_step());
    d.record.step_was_fatal(unknown_type);
    CHECK(d.replay().empty());
    CHECK(d.record.replay().failures.size() == 2);
}

TEST_CASE("a binding waits for an exchange that another program declares") {
    refusing_topology d;
    std::string binding;
    SUBCASE("to a queue") {
        d.note(q::bind{"jobs", "late", "", {}});
        binding = "queue.bind queue=jobs exchange=late";
    }
    SUBCASE("from an exchange") {
        d.note(x::declare{.exchange = "ours", .type = "fanout", .durable = false});
        d.note(x::bind{"ours", "late", "", {}});
        binding = "exchange.bind destination=ours source=late";
    }
    SUBCASE("to an exchange") {
        d.note(x::declare{.exchange = "ours", .type = "fanout", .durable = false});
        d.note(x::bind{"late", "ours", "", {}});
        binding = "exchange.bind destination=late source=ours";
    }
    const refusals refused{{binding, no_exchange}};
    d.replay(refused);
    CHECK(texts_of(d.record.replay().put_off) == lines{binding});
    CHECK(d.retry(refused) == lines{binding});
    CHECK(d.retry(refused, true) == lines{binding});
    CHECK(texts_of(d.record.replay().failures) == lines{binding}); // in the end it is told
    CHECK(d.record.is_complete());
    CHECK(d.replay().size() == d.record.size()); // and tried again after the next loss
}

TEST_CASE("bindings that have failed for a missing exchange are tried until they succeed") {
    refusing_topology d;
    d.note(q::bind{"jobs", "late", "1", {}});
    d.note(q::bind{"jobs", "late", "2", {}});
    const auto bindings = d.replay();
    const refusals refused{{bindings[0], no_exchange}, {bindings[1], no_exchange}};
    d.replay(refused);
    CHECK_FALSE(d.record.awaits_exchange());
    d.retry(refused, true);
    CHECK(d.rebind(refused) == lines{bindings[0]}); // one asks for both
    CHECK(d.record.replay().failures.empty());
    CHECK(d.record.is_complete());
    REQUIRE(d.record.awaits_exchange());

    SUBCASE("also after a temporary refusal") {
        CHECK(d.rebind({{bindings[0], node_down}}) == bindings);
        CHECK(d.record.replay().failures.empty());
        CHECK(d.record.replay().rebound.size() == 1);
        CHECK(d.rebind() == lines{bindings[0]});
    }
    SUBCASE("also after a pass that was abandoned") {
        d.record.begin_rebind();
        REQUIRE(d.record.next_step());
        d.record.abandon_rebind();
        CHECK(d.go_on().empty());
        CHECK(d.rebind() == bindings);
    }
    SUBCASE("or are refused for another reason") {
        d.rebind({{bindings[0], {reply_code::access_refused, "no", true, q::bind::id}}});
        CHECK(texts_of(d.record.replay().failures) == lines{bindings[0]});
    }
    SUBCASE("or are removed") {
        d.note(q::delete_{.queue = "jobs"});
    }
    SUBCASE("or a new connection takes over") {
        d.replay(refused);
        CHECK(texts_of(d.record.replay().put_off) == bindings);
    }
    CHECK_FALSE(d.record.awaits_exchange());
}

TEST_CASE("a rebind declares an exchange of our own again, and reports its refusal only once") {
    refusing_topology d;
    d.note(x::declare{.exchange = "late", .type = "fanout", .durable = false});
    d.note(q::bind{"jobs", "late", "", {}});
    const auto all = d.replay();
    const refusals refused{{all[0], {reply_code::access_refused, "no", true, x::declare::id}},
                           {all[1], no_exchange}};
    d.replay(refused);
    CHECK(d.rebind(refused) == lines{all[1], all[0], all[1]});
    CHECK(d.record.replay().failures.empty());
    CHECK(d.rebind() == lines{all[1]});
    CHECK_FALSE(d.record.awaits_exchange());
}

TEST_CASE("a binding does not await an exchange that is set aside") {
    refusing_topology d;
    d.note(x::declare{.exchange = "late", .type = "x-random", .durable = false});
    d.note(q::bind{"jobs", "late", "", {}});
    d.record.begin_replay();
    REQUIRE(d.record.next_step());
    d.record.step_was_fatal(unknown_type);
    d.replay({{"queue.bind queue=jobs exchange=late", no_exchange}});
    CHECK(d.record.replay().failures.size() == 2);
    CHECK_FALSE(d.record.awaits_exchange());
}

TEST_CASE("a binding does not wait for an exchange of our own that was refused, nor for a queue") {
    refusing_topology d;
    d.note(x::declare{.exchange = "late", .type = "fanout", .durable = false});
    d.note(q::bind{"jobs", "late", "", {}});
    d.note(q::bind{"gone", "in", "", {}});
    const close_reason other_type{reply_code::precondition_failed, "inequivalent arg 'type'", true,
                                  x::declare::id};
    const close_reason no_queue{reply_code::not_found, "NOT_FOUND - no queue 'gone' in vhost '/'",
                                true, q::bind::id};
    d.replay({{"exchange.declare exchange=late type=fanout", other_type},
              {"queue.bind queue=jobs exchange=late", no_exchange},
              {"queue.bind queue=gone exchange=in", no_queue}});
    CHECK(d.record.replay().failures.size() == 3);
    CHECK(d.record.is_complete());
}

TEST_CASE("a binding whose exchange is put off waits with it") {
    refusing_topology d;
    d.note(x::declare{.exchange = "late", .type = "fanout", .durable = false});
    d.note(q::bind{"jobs", "late", "", {}});
    const close_reason silence{errc::request_timed_out, "no reply", false, x::declare::id};
    const auto sent = d.replay({{"exchange.declare exchange=late type=fanout", silence},
                                {"queue.bind queue=jobs exchange=late", no_exchange}});
    CHECK(d.record.replay().put_off.size() == 2);
    CHECK(d.retry() == sent);
    CHECK(d.record.is_complete());
}

TEST_CASE("an entry whose queue is only away is not set aside when the connection ends with it") {
    refusing_topology d;
    d.note(q::declare{.queue = "jobs", .durable = false});
    d.record.begin_replay();
    REQUIRE(d.record.next_step());
    CHECK_FALSE(d.record.step_was_fatal({reply_code::internal_error,
                                         "INTERNAL_ERROR - metadata store operation timed out",
                                         true, q::declare::id}));
    CHECK(d.replay().size() == 1);
}

namespace {

close_reason not_found(const std::string& entity) {
    return {reply_code::not_found, "NOT_FOUND - no " + entity + " in vhost '/'", true, q::bind::id};
}

/// Answers the next steps with success, and refuses the one after them.
void refuse_after(topology& record, int success_count, const close_reason& reason) {
    for (; success_count > 0; --success_count) {
        REQUIRE(record.next_step());
        record.step_succeeded(encode_method(q::declare_ok{.queue = "amq.gen-1"}).arguments);
    }
    REQUIRE(record.next_step());
    record.step_failed(reason);
}

} // namespace

TEST_CASE("exchanges that vanish during a replay are declared again, with their bindings") {
    refusing_topology d;
    d.note(x::declare{.exchange = "outer", .durable = false, .auto_delete = true});
    d.note(x::declare{.exchange = "inner", .durable = false, .auto_delete = true});
    d.note(x::bind{.destination = "inner", .source = "outer"});
    d.note(q::declare{.durable = false, .exclusive = true});
    d.note(q::bind{.queue = "amq.gen-1", .exchange = "inner"});
    const auto all = d.replay(); // ends with the exchange.bind again, when "inner" is pinned
    d.record.begin_replay(/*is_last=*/true);
    refuse_after(d.record, 4, not_found("exchange 'inner'"));
    refuse_after(d.record, 1, not_found("exchange 'outer'"));
    CHECK(d.go_on() == lines{all[0], all[2], all[4], all[2]});
    CHECK(d.record.replay().restored == 5);
    CHECK(d.record.replay().failures.empty());

    d.record.begin_replay();
    refuse_after(d.record, 2, not_found("exchange 'inner'"));
    CHECK(d.go_on() == lines{all[1], all[2], all[3], all[4], all[2]});
}

TEST_CASE("an exchange that vanishes while its queue is locked is declared again by the retry") {
    refusing_topology d;
    d.note(x::declare{.exchange = "news", .durable = false, .auto_delete = true});
    d.note(q::declare{.queue = "mine", .durable = false, .exclusive = true});
    d.note(q::bind{.queue = "mine", .exchange = "news"});
    const auto all = d.replay();
    d.replay({{all[1], locked}});
    d.record.begin_retry(false);
    refuse_after(d.record, 1, not_found("exchange 'news'"));
    CHECK(d.go_on() == lines{all[0], all[2]});
    CHECK(d.record.is_complete());
}

TEST_CASE("a queue that a binding or a consumer finds missing is declared again") {
    refusing_topology d;
    d.note(q::declare{.queue = "mine", .durable = false, .auto_delete = true});
    d.note(q::bind{"mine", "in", "1", {}});
    d.note(q::bind{"mine", "in", "2", {}});
    const auto all = d.replay();
    d.record.begin_replay();
    refuse_after(d.record, 2, not_found("queue 'mine'"));
    CHECK(d.go_on() == all);

    CHECK_FALSE(d.record.consumer_refused("foreign", not_found("queue 'foreign'")));
    CHECK_FALSE(d.record.consumer_refused("mine", node_down));
    for (int consumer = 0; consumer < 10; ++consumer) // they share one repeat
        CHECK(d.record.consumer_refused("mine", not_found("queue 'mine'")));
    CHECK(d.go_on() == all);
    CHECK(d.record.replay().restored == 3);
}

TEST_CASE("bindings to auto-delete entities are sent again, from the consumer upstream") {
    refusing_topology d;
    d.note(x::declare{.exchange = "inner", .durable = false, .auto_delete = true});
    d.note(x::bind{.destination = "inner", .source = "outer"});
    d.note(q::declare{.queue = "shared", .durable = false, .auto_delete = true});
    d.note(q::bind{.queue = "shared", .exchange = "inner"});
    d.record.consumer_began("shared");
    const auto all = d.replay();
    REQUIRE(all.size() == 4);
    d.record.consumer_restored("shared");
    SUBCASE("once for all consumers") {
        CHECK(d.go_on() == lines{all[3], all[1]});
        d.record.consumer_restored("shared");
    }
    SUBCASE("unless no channel is left") {
        refuse_after(d.record, 0, {errc::channels_exhausted, {}, false, {}});
    }
    CHECK(d.go_on().empty());
    CHECK(d.record.replay().restored == 4);
    CHECK(d.record.replay().failures.empty());
}

TEST_CASE("bindings to a queue that no old connection can delete are sent once") {
    for (const auto& queue :
         {q::declare{.queue = "mine", .durable = false},
          q::declare{.durable = false, .auto_delete = true},
          q::declare{.queue = "mine", .durable = false, .exclusive = true, .auto_delete = true}}) {
        refusing_topology d;
        const auto name = queue.queue.empty() ? d.reply.queue : std::string_view{queue.queue};
        d.note(queue);
        d.note(q::bind{.queue = name, .exchange = "news"});
        d.record.consumer_began(name);
        CHECK(d.replay().size() == 2);
        d.record.consumer_restored(name);
        CHECK(d.go_on().empty());
    }
}

TEST_CASE("a guard keeps an auto-delete exchange alive while its bindings are restored") {
    refusing_topology d;
    d.note(x::declare{.exchange = "late", .type = "fanout", .durable = false, .auto_delete = true});
    d.note(q::bind{"jobs", "late", "1", {}});
    const auto plain = d.replay();
    d.record.set_exchange_guards(true);
    const auto all = d.replay();
    REQUIRE(all.size() == 4);
    CHECK(all[1].starts_with("exchange.bind"));
    CHECK(all[2] == plain[1]);
    CHECK(all[3].starts_with("exchange.unbind"));
    SUBCASE("the exchange has vanished before") {
        d.record.begin_replay();
        refuse_after(d.record, 1, no_exchange);
        CHECK(d.go_on() == all);
    }
    SUBCASE("the guard is not permitted") {
        const close_reason forbidden{reply_code::access_refused, "no", true, x::bind::id};
        CHECK(d.replay({{all[1], forbidden}}) == lines{all[0], all[1], all[2]});
        CHECK(d.replay() == plain);
    }
    SUBCASE("a plugin's exchange gets none") {
        d.note(x::declare{
            .exchange = "late", .type = "x-random", .durable = false, .auto_delete = true});
        CHECK(d.replay().size() == 2);
    }
    CHECK(d.record.replay().restored == 2);
    CHECK(d.record.replay().failures.empty());
}

TEST_CASE("an exchange whose only binding was its guard is declared again") {
    refusing_topology d;
    d.note(x::declare{.exchange = "late", .type = "fanout", .durable = false, .auto_delete = true});
    d.note(q::bind{"jobs", "late", "1", {}});
    d.record.set_exchange_guards(true);
    const auto all = d.replay();
    const close_reason missing{reply_code::not_found, "no queue 'jobs'", true, q::bind::id};
    CHECK(d.replay({{all[2], missing}}) == lines{all[0], all[1], all[2], all[3], all[0]});
    CHECK(d.record.replay().restored == 1);
}

TEST_CASE("a binding that was recorded before its exchange waits for the declaration") {
    refusing_topology d;
    d.note(q::bind{"jobs", "late", "1", {}});
    d.note(x::declare{.exchange = "late", .durable = false});
    const auto all = d.replay();
    d.record.begin_replay();
    refuse_after(d.record, 0, no_exchange);
    CHECK(d.go_on() == lines{all[1], all[0]});
}

TEST_CASE("an entity that keeps vanishing, or cannot be declared, is given up") {
    refusing_topology d;
    d.note(x::declare{.exchange = "late", .durable = false});
    d.note(q::bind{"jobs", "late", "1", {}});
    const auto all = d.replay();
    CHECK(d.replay({{all[1], no_exchange}}).size() == 12);
    CHECK(texts_of(d.record.replay().failures) == lines{all[1]});

    const close_reason forbidden{reply_code::access_refused, "ACCESS_REFUSED", true,
                                 x::declare::id};
    CHECK(d.replay({{all[0], forbidden}, {all[1], no_exchange}}) == all);
    CHECK(texts_of(d.record.replay().failures) == all);
}
