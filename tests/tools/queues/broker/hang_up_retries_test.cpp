#include <queues/broker/hang_up_retries.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools {
namespace {

/// The number of retries if each attempt takes `attempt_time`, and fails with `fault`.
int count_retries(std::error_code fault, std::chrono::milliseconds attempt_time = {}) {
    hang_up_retries retries;
    hang_up_retries::clock::time_point now;
    int count = 0;
    for (; const auto pause = retries.on_failure(fault, now); ++count)
        now += *pause + attempt_time;
    return count;
}

TEST_CASE("a peer that hangs up is tried again for a second") {
    CHECK(count_retries(errc::connection_lost) == 7);
    CHECK(count_retries(make_error_code(asio::error::eof)) == 7);
    CHECK(count_retries(make_error_code(asio::error::connection_reset)) == 7);
    CHECK(count_retries(spec::reply_code::connection_forced) == 7);
    CHECK(count_retries(errc::connection_lost, std::chrono::seconds{3}) == 1);
}

TEST_CASE("a refusal or a timeout is no hang-up") {
    CHECK(count_retries(make_error_code(asio::error::connection_refused)) == 0);
    CHECK(count_retries(errc::login_refused) == 0);
    CHECK(count_retries(spec::reply_code::not_allowed) == 0);
    CHECK(count_retries(errc::handshake_timed_out) == 0);
}

} // namespace
} // namespace taskwire::tools
