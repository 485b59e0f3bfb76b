/// The options, constants and members of machines that main eb07a5e added.
#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>

#include <taskwire/consumer_options.hpp>
#include <taskwire/counters.hpp>
#include <taskwire/message.hpp>
#include <taskwire/proto/connection.hpp>
#include <taskwire/proto/pending_settlements.hpp>
#include <taskwire/proto/publish_window.hpp>
#include <taskwire/proto/refusal.hpp>
#include <taskwire/proto/sasl.hpp>
#include <taskwire/publish_outcome.hpp>
#include <taskwire/tls_options.hpp>

// Programs declare this without its header, so it may not become an alias.
namespace taskwire::proto {
class pending_settlements;
} // namespace taskwire::proto

namespace taskwire::v5_values {
namespace {

using namespace std::chrono_literals;

static_assert(delivery_mode::transient == 1 && delivery_mode::persistent == 2);

TEST_CASE("v5: options and counters keep their members in order") {
    const tls_options tls{"", "", "", "", "", "", "", true, false, "certificate", "key", "ca"};
    CHECK((tls.certificate_pem == "certificate" && tls.key_pem == "key" && tls.ca_pem == "ca"));

    const std::chrono::system_clock::time_point expiry{2s};
    const proto::credentials login{"user", "token", expiry};
    CHECK((login.expires_at == expiry && !proto::credentials{}.expires_at));

    const consumer_options consuming{
        1,    false, false, false, "", {}, 2, 3, on_overflow::close_channel, on_cancel::end,
        true, 4ms,   5ms,   true};
    CHECK((consuming.on_demand && !consumer_options{}.on_demand));

    const counters counted{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13};
    CHECK((counted.reconnects == 12 && counted.repeated == 13));
}

TEST_CASE("v5: a message that is sent again may be duplicated") {
    CHECK_FALSE(publish_outcome{}.may_be_duplicated());
    proto::publish_window window{{.on_loss = on_loss::publish_again}};
    window.on_opened(time_point{});
    const proto::ticket message = window.add({.size = 1}, time_point{});
    window.sent(window.next_to_send().value(), 1);
    CHECK_FALSE(window.may_be_duplicated(message));
    window.on_lost({errc::connection_lost, {}, false, {}}, true, time_point{});
    CHECK_FALSE(window.was_size_refused());
    window.on_opened(time_point{});
    window.sent(window.next_to_send().value(), 1);
    CHECK(window.may_be_duplicated(message));
}

TEST_CASE("v5: a large message is in flight alone") {
    proto::publish_window window{proto::publish_options{}};
    window.on_opened(time_point{});
    window.add({.size = 1'000'000}, time_point{});
    window.sent(window.next_to_send().value(), 1);
    CHECK((window.is_probing() && !window.admits(1)));
    window.stop_probing();
    CHECK(window.admits(1));
}

TEST_CASE("v5: settlements that a queue may hold back") {
    proto::pending_settlements pending;
    pending.on_qos(0);
    pending.on_consumer();
    for (std::uint64_t count = 0; count <= proto::pending_settlements::forwarded_max; ++count)
        pending.on_settlement();
    CHECK(pending.may_be_held_back());
    pending.on_barrier();
    CHECK_FALSE(pending.may_be_held_back());

    proto::connection machine{{}, time_point{}};
    const proto::channel_id closed{.number = 1, .epoch = 1};
    machine.cancel_no_wait(closed, "tag");
    CHECK_FALSE(machine.may_hold_back_settlements(closed));
}

TEST_CASE("v5: an expired token") {
    CHECK(proto::is_token_expired({reply_code::access_refused, "token has expired", true, {}}));
    CHECK_FALSE(proto::is_token_expired({reply_code::access_refused, "no access", true, {}}));
}

} // namespace
} // namespace taskwire::v5_values
