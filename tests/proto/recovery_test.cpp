#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "recovery.hpp"

using namespace taskwire;
using namespace taskwire::test;

TEST_CASE("by default, a broker that is back is tried within five seconds") {
    owner client;
    client.next(on::start{});
    for (int round = 0; round < 1'000; ++round) {
        CHECK(client.pass(client.fails()) < 5s);
        client.next(on::timer{});
    }
}

TEST_CASE("connect, replay, done") {
    owner o;
    CHECK(o.machine.state() == recovery_state::idle);
    CHECK(connects_to(o.next(on::start{}), 0));
    CHECK(is<act::replay>(o.next(on::opened{})));
    CHECK(is<act::done>(o.next(on::replayed{})));
    CHECK(o.machine.state() == recovery_state::established);
}

TEST_CASE("after a loss the first attempt is at once, the next ones after jittered pauses") {
    recovery_options options;
    options.pause_max = 30s;
    owner o{options};
    o.next(on::start{});
    o.establishes();
    o.now += 5s;
    CHECK(connects_to(o.next(on::lost{reset}), 0));
    // splitmix64 from this seed draws 6457827717110365317, 3203168211198807973,
    // 9817491932198370423, 4593380528125082431, 16408922859458223821
    CHECK(o.pass(o.fails()) == 722ms); // of 1001 choices
    CHECK(connects_to(o.next(on::timer{}), 0));
    CHECK(o.pass(o.fails()) == 1441ms); // of 2001
    CHECK(connects_to(o.next(on::timer{}), 0));
    CHECK(o.pass(o.fails()) == 2622ms); // of 4001
    o.next(on::timer{});
    CHECK(o.pass(o.fails()) == 3223ms); // of 8001
    o.next(on::timer{});
    CHECK(o.pass(o.fails()) == 8768ms); // of 16001
    CHECK(o.machine.failed_rounds() == 5);
}

TEST_CASE("a pause never exceeds the longest one and uses all of it") {
    recovery_options options;
    options.pause_first = 10ms;
    options.pause_max = 70ms;
    owner o{options};
    o.next(on::start{});
    const std::array longest{10ms, 20ms, 40ms, 70ms};
    for (std::size_t round = 0; round < longest.size(); ++round) {
        CAPTURE(round);
        CHECK(o.pass(o.fails()) <= longest[round]);
        o.next(on::timer{});
    }
    std::vector<bool> seen(71);
    for (int i = 0; i < 5'000; ++i) {
        const auto pause = o.pass(o.fails());
        REQUIRE(pause >= 0ms);
        REQUIRE(pause <= 70ms);
        seen[static_cast<std::size_t>(pause.count())] = true;
        o.next(on::timer{});
    }
    CHECK(std::find(seen.begin(), seen.end(), false) == seen.end());
}

TEST_CASE("seeds decide the pauses") {
    const auto first_pause = [](std::uint64_t seed) {
        recovery machine{{}, seed};
        machine.next(on::start{}, beginning);
        return std::get<act::wait>(machine.next(on::connect_failed{refused}, beginning)).until;
    };
    CHECK(first_pause(1) == first_pause(1));
    CHECK(first_pause(1) != first_pause(2));
}

TEST_CASE("endpoints are tried in turn, a pause comes when all have failed") {
    recovery_options options;
    options.endpoint_count = 3;
    owner o{options};
    CHECK(connects_to(o.next(on::start{}), 0));
    CHECK(connects_to(o.fails(), 1));
    CHECK(connects_to(o.fails(), 2));
    o.pass(o.fails());
    CHECK(connects_to(o.next(on::timer{}), 0));
    CHECK(connects_to(o.fails(), 1));
    o.establishes();
    o.now += 1min;
    CHECK(connects_to(o.next(on::lost{reset}), 2)); // the endpoint after the lost one
    CHECK(connects_to(o.fails(), 0));
    CHECK(connects_to(o.fails(), 1));
    CHECK(is<act::wait>(o.fails()));
}

TEST_CASE("no endpoint counts as one") {
    recovery_options options;
    options.endpoint_count = 0;
    owner o{options};
    CHECK(connects_to(o.next(on::start{}), 0));
    CHECK(is<act::wait>(o.fails()));
}

TEST_CASE("a connection that lived only briefly does not reset the pauses") {
    owner o;
    o.next(on::start{});
    o.pass(o.fails());
    o.next(on::timer{});
    o.establishes();
    o.now += 4'999ms;
    CHECK(is<act::wait>(o.next(on::lost{reset})));
    CHECK(o.machine.failed_rounds() == 2);

    owner lucky;
    lucky.next(on::start{});
    lucky.pass(lucky.fails());
    lucky.next(on::timer{});
    lucky.establishes();
    lucky.now += 5s;
    CHECK(connects_to(lucky.next(on::lost{reset}), 0));
    CHECK(lucky.machine.failed_rounds() == 0);
}

TEST_CASE("a connection that is lost before all was restored is a failed attempt") {
    recovery_options options;
    options.stable_after = 0ms;
    options.reconnect_for = 20s;
    owner o{options};
    o.next(on::start{});
    o.establishes();
    o.now += 1h;
    CHECK(connects_to(o.next(on::lost{reset}), 0));
    for (std::uint32_t round = 1; round <= 2; ++round) { // at a step that fails after 6 s
        o.next(on::opened{});
        o.now += 6s;
        o.pass(o.next(on::lost{reset}));
        CHECK(o.machine.failed_rounds() == round);
        CHECK(connects_to(o.next(on::timer{}), 0));
    }
    o.next(on::opened{});
    o.now += 6s; // all of it counts as outage
    CHECK(gives_up(o.next(on::lost{reset}), reset.code));
}

TEST_CASE("a connection that took long to restore is not stable at once") {
    owner o;
    o.next(on::start{});
    o.next(on::opened{});
    o.now += 1min;
    o.next(on::replayed{});
    o.now += 1s;
    CHECK(is<act::wait>(o.next(on::lost{reset})));
}

TEST_CASE("what no repetition changes ends it at once") {
    const std::array<std::error_code, 8> fatal{
        errc::login_refused,        errc::no_common_mechanism, errc::credentials_contain_nul,
        errc::string_too_long,      errc::name_refused,        errc::header_exceeds_frame_max,
        reply_code::access_refused, reply_code::not_allowed};
    recovery_options options;
    options.endpoint_count = 2;
    for (const auto code : fatal) {
        CAPTURE(code.message());
        CHECK(is_fatal(code));
        owner o{options};
        o.next(on::start{});
        CHECK(gives_up(o.next(on::connect_failed{{code, "no", true, {}}}), code));
        CHECK(o.machine.state() == recovery_state::ended);
    }
    for (const std::error_code code : {std::error_code{errc::connection_lost},
                                       {errc::handshake_timed_out},
                                       {reply_code::connection_forced},
                                       {reply_code::internal_error},
                                       std::make_error_code(std::errc::host_unreachable)})
        CHECK_FALSE(is_fatal(code));
}

TEST_CASE("the caller may call an error fatal, and may retry fatal ones") {
    owner tls;
    tls.next(on::start{});
    CHECK(gives_up(tls.next(on::connect_failed{refused, true}), refused.code));

    recovery_options options;
    options.retry_fatal = true;
    owner o{options};
    o.next(on::start{});
    CHECK(is<act::wait>(
        o.next(on::connect_failed{{reply_code::access_refused, "no", true, {}}, true})));
}

TEST_CASE("an established connection that is closed with 403 or 530 is tried again") {
    owner o;
    o.next(on::start{});
    o.establishes();
    o.now += 1h;
    CHECK(connects_to(o.next(on::lost{{reply_code::not_allowed, "", true, {}}}), 0));
}

TEST_CASE("it gives up when its time is over, after one last attempt") {
    recovery_options options;
    options.reconnect_for = 3'000ms;
    owner o{options};
    o.next(on::start{});
    o.pass(o.fails()); // 722 ms
    o.next(on::timer{});
    o.pass(o.fails()); // 1441 ms
    o.next(on::timer{});
    CHECK(o.pass(o.fails()) == 837ms); // not 2622
    CHECK(o.now == beginning + 3s);
    CHECK(connects_to(o.next(on::timer{}), 0));
    CHECK(gives_up(o.fails(), refused.code));
    CHECK(is<act::nothing>(o.next(on::timer{})));
}

TEST_CASE("a round that has begun is finished when the time is over") {
    recovery_options options;
    options.endpoint_count = 2;
    options.reconnect_for = 1s;
    owner o{options};
    o.next(on::start{});
    o.now += 2s;
    CHECK(connects_to(o.fails(), 1));
    CHECK(gives_up(o.fails(), refused.code));
}

TEST_CASE("brief connections do not begin the time anew, but are no part of it") {
    recovery_options options;
    options.reconnect_for = 10s;
    owner o{options};
    o.next(on::start{});
    o.establishes();
    o.now += 1h;
    CHECK(connects_to(o.next(on::lost{reset}), 0));
    o.now += 8s;
    o.establishes();
    o.now += 3s;
    o.pass(o.next(on::lost{reset})); // 722 ms
    o.next(on::timer{});
    CHECK(o.pass(o.fails()) == 1278ms); // 2 s are left, not 10
    o.next(on::timer{});
    o.establishes();
    o.now += 3s;
    CHECK(gives_up(o.next(on::lost{reset}), reset.code));
}

TEST_CASE("a time shorter than what is stable is there after the first connection") {
    recovery_options options;
    options.reconnect_for = 100ms;
    owner o{options};
    o.next(on::start{});
    o.now += 1s; // a slow login
    o.establishes();
    o.now += 4s;
    CHECK(o.pass(o.next(on::lost{reset})) == 100ms);
    CHECK(connects_to(o.next(on::timer{}), 0));
    CHECK(gives_up(o.fails(), refused.code));
}

TEST_CASE("without reconnection each endpoint is tried once, and a loss is the end") {
    recovery_options options;
    options.endpoint_count = 2;
    options.reconnect_for = 0ms;
    owner never_there{options};
    CHECK(connects_to(never_there.next(on::start{}), 0));
    CHECK(connects_to(never_there.fails(), 1));
    CHECK(gives_up(never_there.fails(), refused.code));

    for (const auto lived : {1s, 3600s}) {
        owner o{options};
        o.next(on::start{});
        o.establishes();
        o.now += lived;
        CHECK(gives_up(o.next(on::lost{reset}), reset.code));
    }
}

TEST_CASE("the longest time is for ever") {
    recovery_options options;
    options.reconnect_for = std::chrono::milliseconds::max();
    owner o{options};
    o.next(on::start{});
    CHECK(is<act::wait>(o.fails()));
}

TEST_CASE("a timer that fires too early asks for the rest") {
    owner o;
    o.next(on::start{});
    const auto action = o.fails();
    CHECK(std::get<act::wait>(o.next(on::timer{})) == std::get<act::wait>(action));
    o.pass(action);
    CHECK(connects_to(o.next(on::timer{}), 0));
}

TEST_CASE("told that the broker is back, it ends a pause at once") {
    owner o;
    o.next(on::start{});
    REQUIRE(is<act::wait>(o.fails()));
    CHECK(connects_to(o.next(on::retry_now{}), 0));
    o.next(on::opened{});
    o.next(on::replayed{false});
    CHECK(std::get<act::replay>(o.next(on::retry_now{})).only_refused);
}

TEST_CASE("a repair retries refusals for the full time, however old the connection is") {
    owner o;
    o.next(on::start{});
    o.establishes();
    o.now += 1h;
    CHECK(std::get<act::replay>(o.next(on::repair{})) == act::replay{.only_refused = true});
    o.next(on::replayed{false});
    o.now += 1h;
    CHECK(std::get<act::replay>(o.next(on::timer{})).is_last);
}

TEST_CASE("shuffled endpoints are tried in an order that the seed decides, each once a round") {
    recovery_options options;
    options.endpoint_count = 3;
    options.shuffle_endpoints = true;
    std::set<std::string> orders;
    for (std::uint64_t seed = 0; seed < 100; ++seed) {
        recovery machine{options, seed};
        std::string order;
        for (any_recovery_action next = machine.next(on::start{}, beginning); !is<act::wait>(next);
             next = machine.next(on::connect_failed{refused}, beginning))
            order += std::to_string(std::get<act::connect>(next).endpoint);
        CHECK(std::set<char>(order.begin(), order.end()).size() == 3);
        CHECK(order.size() == 3);
        orders.insert(order);
    }
    CHECK(orders.size() == 6); // all that there are
}

TEST_CASE("our own wish ends it") {
    owner asked;
    asked.next(on::start{});
    asked.establishes();
    CHECK(gives_up(asked.next(on::stop{}), {}));

    owner closed;
    closed.next(on::start{});
    closed.establishes();
    CHECK(gives_up(closed.next(on::lost{}), {}));

    owner early;
    early.next(on::start{});
    CHECK(gives_up(early.next(on::connect_failed{}), {}));
}

TEST_CASE("every event in every state") {
    const std::array<std::pair<recovery_state, std::vector<any_recovery_event>>, 8> ways{{
        {recovery_state::idle, {}},
        {recovery_state::connecting, {on::start{}}},
        {recovery_state::waiting, {on::start{}, on::connect_failed{refused}}},
        {recovery_state::replaying, {on::start{}, on::opened{}}},
        {recovery_state::established, {on::start{}, on::opened{}, on::replayed{}}},
        {recovery_state::incomplete, {on::start{}, on::opened{}, on::replayed{false}}},
        {recovery_state::completing, {on::start{}, on::opened{}, on::replayed{false}, on::timer{}}},
        {recovery_state::ended, {on::stop{}}},
    }};
    // In the order of any_recovery_event:
    //   start, connect_failed, opened, replayed, lost, timer, retry_now, stop, repair
    const std::array<std::string_view, 8> legal{"x......x.", ".xx....x.", ".....xxx.", "...xx..x.",
                                                "....x..xx", "....xxxxx", "...xx..x.", "........."};
    const std::array<any_recovery_event, 9> events{on::start{},     on::connect_failed{refused},
                                                   on::opened{},    on::replayed{},
                                                   on::lost{reset}, on::timer{},
                                                   on::retry_now{}, on::stop{},
                                                   on::repair{}};
    for (std::size_t state = 0; state < ways.size(); ++state)
        for (std::size_t event = 0; event < events.size(); ++event) {
            CAPTURE(state);
            CAPTURE(event);
            owner o;
            for (const auto& step : ways[state].second) {
                o.now += 1s; // longer than the first pause
                o.next(step);
            }
            REQUIRE(o.machine.state() == ways[state].first);
            const bool expected = legal[state][event] == 'x';
            CHECK(is_legal(ways[state].first, event) == expected);
            o.now += 1h;
            const auto action = o.next(events[event]);
            CHECK(is<act::nothing>(action) == !expected);
            CHECK((o.machine.state() == ways[state].first) == !expected);
        }
    static_assert(std::variant_size_v<any_recovery_event> == 9);
}

TEST_CASE("the start can have a time of its own, which a loss soon after does not inherit") {
    recovery_options options;
    options.start_for = 0ms;
    options.reconnect_for = 60s;
    owner impatient(options);
    impatient.next(on::start{});
    CHECK(gives_up(impatient.fails(), refused.code));

    owner patient(options);
    patient.next(on::start{});
    patient.establishes();
    patient.now += 1s; // not yet stable
    patient.pass(patient.next(on::lost{reset}));
    CHECK(connects_to(patient.next(on::timer{}), 0));
    patient.now += 60s;
    CHECK(gives_up(patient.fails(), refused.code));
}
