#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <string>

#include "recovery.hpp"

/// Refusals that may be temporary, and how long the client tries again.
using namespace taskwire;
using namespace taskwire::test;

namespace {

const close_reason login_refused{
    errc::login_refused, "ACCESS_REFUSED - Login was refused", true, {}};
const close_reason no_vhost{reply_code::not_allowed, "NOT_ALLOWED - vhost x not found", true,
                            spec::connection::open::id};
const close_reason vhost_full{reply_code::not_allowed,
                              "NOT_ALLOWED - access to vhost '/' refused for user 'guest': "
                              "connection limit (1) is reached",
                              true, spec::connection::open::id};
const close_reason user_full{reply_code::not_allowed,
                             "NOT_ALLOWED - connection refused for user 'guest': user connection "
                             "limit (1) is reached",
                             true, spec::connection::open::id};

/// Lets the machine be refused, and wait, until it gives up; returns the time until then.
std::chrono::milliseconds patience_for(owner& o, const close_reason& why) {
    const auto began = o.now;
    auto action = o.next(on::connect_failed{why});
    while (!gives_up(action, why.code)) {
        o.pass(action);
        REQUIRE(connects_to(o.next(on::timer{}), 0));
        action = o.next(on::connect_failed{why});
    }
    return std::chrono::duration_cast<std::chrono::milliseconds>(o.now - began);
}

} // namespace

TEST_CASE("at the first login a connection limit may pass, and nothing else") {
    for (const auto& why : {login_refused, no_vhost}) {
        owner o;
        o.next(on::start{});
        CHECK(gives_up(o.next(on::connect_failed{why}), why.code));
    }
    for (const auto& why : {vhost_full, user_full}) {
        owner o;
        o.next(on::start{});
        const auto patience = patience_for(o, why);
        CHECK(patience >= 3min);
        CHECK(patience <= 3min + 30s); // the longest pause
    }
}

TEST_CASE("after a login that has worked a refused one is tried again for a time") {
    for (const auto& why : {login_refused, no_vhost, vhost_full}) {
        recovery_options options;
        options.retry_refused_for = 1min;
        owner o{options};
        o.next(on::start{});
        o.establishes();
        o.now += 1h;
        o.next(on::lost{reset});
        const auto patience = patience_for(o, why);
        CHECK(patience >= 1min);
        CHECK(patience <= 1min + 30s);
    }
    owner bad_certificate;
    bad_certificate.next(on::start{});
    bad_certificate.establishes();
    bad_certificate.now += 1h;
    bad_certificate.next(on::lost{reset});
    CHECK(gives_up(bad_certificate.next(on::connect_failed{refused, true}), refused.code));
}

TEST_CASE("a login that works gives the next refusals their time anew") {
    owner o;
    o.next(on::start{});
    o.establishes();
    for (int i = 0; i < 3; ++i) {
        o.now += 1h;
        CHECK(connects_to(o.next(on::lost{reset}), 0));
        o.pass(o.next(on::connect_failed{login_refused}));
        CHECK(connects_to(o.next(on::timer{}), 0));
        o.establishes();
    }
}

TEST_CASE("zero: every refusal is final") {
    recovery_options options;
    options.retry_refused_for = 0ms;
    owner o{options};
    o.next(on::start{});
    CHECK(std::get<act::replay>(o.next(on::opened{})).is_last);
    o.next(on::replayed{});
    o.now += 1h;
    o.next(on::lost{reset});
    CHECK(gives_up(o.next(on::connect_failed{login_refused}), login_refused.code));
}

TEST_CASE("what is refused while restoring is tried again beside what works, with pauses") {
    owner o;
    o.next(on::start{});
    CHECK(std::get<act::replay>(o.next(on::opened{})) == act::replay{});
    auto action = o.next(on::replayed{false});
    const auto began = o.now;
    CHECK(o.machine.is_established());
    for (bool is_last = false; !is_last;) {
        const auto retry_at = std::get<act::done>(action).retry_at;
        REQUIRE(retry_at - o.now <= 30s);
        o.now = retry_at;
        const auto again = std::get<act::replay>(o.next(on::timer{}));
        CHECK(again.only_refused);
        CHECK(o.machine.is_established());
        is_last = again.is_last;
        CHECK(is_last == (o.now - began >= 3min));
        action = o.next(on::replayed{is_last});
    }
    CHECK(std::get<act::done>(action) == act::done{});
    CHECK(o.machine.state() == recovery_state::established);
}

TEST_CASE("a loss ends the retrying of the rest; a stable connection is stable without it") {
    for (const bool is_retrying : {false, true}) {
        owner o;
        o.next(on::start{});
        o.next(on::opened{});
        o.next(on::replayed{false});
        o.now += 5s;
        if (is_retrying)
            o.next(on::timer{});
        CHECK(connects_to(o.next(on::lost{reset}), 0));
        CHECK(std::get<act::replay>(o.next(on::opened{})) == act::replay{});
    }
}

TEST_CASE("after a loss for one of our requests they are sent one by one") {
    const close_reason ours{reply_code::not_implemented, "NOT_IMPLEMENTED", true,
                            spec::basic::consume::id};
    const close_reason forced{reply_code::connection_forced, "CONNECTION_FORCED", true, {}};
    const close_reason timeout{errc::request_timed_out, "", false, spec::basic::consume::id};
    for (const auto& why : {ours, forced, timeout}) {
        owner o;
        o.next(on::start{});
        o.establishes();
        o.now += 1h;
        o.next(on::lost{why});
        CHECK(std::get<act::replay>(o.next(on::opened{})).one_by_one == (why.code == ours.code));
    }
}

TEST_CASE("which refusals of queues and consumers may pass") {
    const auto passes = [](reply_code code, std::string text) {
        return may_pass_when_restoring({code, std::move(text), true, {}});
    };
    CHECK(passes(reply_code::resource_locked,
                 "RESOURCE_LOCKED - cannot obtain exclusive access to locked queue 'q'"));
    CHECK(
        may_pass_when_restoring({errc::request_timed_out, "no reply to queue.declare", false, {}}));
    CHECK(passes(reply_code::access_refused,
                 "ACCESS_REFUSED - queue 'q' in vhost '/' in exclusive use"));
    CHECK_FALSE(passes(reply_code::not_found, "NOT_FOUND - no queue 'q' in vhost '/'"));
    CHECK_FALSE(passes(reply_code::access_refused, "ACCESS_REFUSED - configure access refused"));
    CHECK_FALSE(passes(reply_code::precondition_failed, "PRECONDITION_FAILED"));
}

/// As RabbitMQ sends them; tests/chaos/away_test.py makes a broker say them.
TEST_CASE("a queue that is away is not gone") {
    struct told {
        reply_code code;
        std::string text;
    };
    const std::string q = "queue 'q' in vhost '/'";
    const std::array texts{
        told{reply_code::not_found,
             "NOT_FOUND - home node 'rabbit@b' of durable " + q + " is down or inaccessible"},
        told{reply_code::not_found, "NOT_FOUND - " + q + " process is stopped by supervisor"},
        told{reply_code::not_found, "NOT_FOUND - " + q + " has crashed and failed to restart"},
        told{reply_code::not_found,
             "NOT_FOUND - failed to perform operation on " + q + " due to timeout"},
        told{reply_code::not_found, "NOT_FOUND - failed to perform operation on " + q +
                                        ": its master replica <9.1.0> may be stopping or being "
                                        "demoted"},
        told{reply_code::not_found, "NOT_FOUND - failed to perform operation on " + q +
                                        ": its leader <9.1.0> may be stopping or being demoted"},
        told{reply_code::internal_error,
             "INTERNAL_ERROR - " + q + " timeout occurred during consume operation"},
        told{reply_code::internal_error,
             "INTERNAL_ERROR - timed out consuming from quorum " + q + ": {'%2F_q',rabbit@b}"},
        told{reply_code::internal_error,
             "INTERNAL_ERROR - failed consuming from quorum " + q + ": noproc"},
        told{reply_code::internal_error,
             "INTERNAL_ERROR - Cannot get a message from queue '" + q + "': noproc"},
        told{reply_code::internal_error, "INTERNAL_ERROR - Could not add binding due to timeout"},
        told{reply_code::internal_error, "INTERNAL_ERROR - Could not declare " + q +
                                             " on node 'rabbit@b' because the metadata store "
                                             "operation timed out"},
        told{reply_code::internal_error, "INTERNAL_ERROR - failed to declare exchange 'x' in vhost "
                                         "'/' because the operation timed out"},
        told{reply_code::internal_error,
             "INTERNAL_ERROR - failed consuming from classic " + q + ": noproc"},
        told{
            reply_code::internal_error,
            "INTERNAL_ERROR - The operation to delete the queue from the metadata store timed out"},
        told{reply_code::internal_error,
             "INTERNAL_ERROR - failed to delete exchange 'x' in vhost '/' due to a timeout"},
        told{reply_code::internal_error,
             "INTERNAL_ERROR - Cannot declare quorum " + q +
                 " on node 'rabbit@a' with leader on node 'rabbit@b': cluster_not_formed"},
        told{reply_code::internal_error, "INTERNAL_ERROR - Cannot declare a queue '" + q +
                                             "' on node 'rabbit@b': {badrpc,nodedown}"},
        told{reply_code::resource_error,
             "RESOURCE_ERROR - " + q + " does not have a running local replica"},
        told{reply_code::precondition_failed,
             "PRECONDITION_FAILED - stream " + q +
                 " does not have a running replica on the local node"},
    };
    for (const told& each : texts) {
        CAPTURE(each.text);
        CHECK(is_away_answer({each.code, each.text, true, {}}));
        CHECK(may_pass_when_restoring({each.code, each.text, true, {}}));
        CHECK_FALSE(is_away_answer({each.code, each.text, false, {}}));
        CHECK_FALSE(is_away_answer({reply_code::access_refused, each.text, true, {}}));
    }
    for (const away_answer& row : away_answers()) {
        CAPTURE(row.words);
        CHECK(std::any_of(texts.begin(), texts.end(), [&](const told& each) {
            return each.code == row.code && each.text.find(row.words) != std::string::npos;
        }));
    }
}

TEST_CASE("a text that was cut tells a queue that is away from one that is gone") {
    const std::string cut = "queue '" + std::string(230, 'q') + "...";
    const auto is_away = [](const std::string& text) {
        return is_away_answer({reply_code::not_found, text, true, {}});
    };
    CHECK(is_away("NOT_FOUND - " + cut));
    CHECK_FALSE(is_away("NOT_FOUND - no " + cut));
    CHECK_FALSE(is_away("NOT_FOUND - no queue 'q...' in vhost '/'"));
}

TEST_CASE("the refusal of a queue type lasts, although it starts like that of a node") {
    CHECK_FALSE(is_away_answer(
        {reply_code::internal_error,
         "INTERNAL_ERROR - Cannot declare a queue 'queue 'q' in vhost '/'' of type "
         "'rabbit_quorum_queue' on node 'rabbit@b': the corresponding feature flag is disabled",
         true,
         {}}));
}
