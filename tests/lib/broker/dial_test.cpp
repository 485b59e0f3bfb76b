#include <doctest/doctest.h>

#include <asio/buffered_read_stream.hpp>

#include <taskwire/dial.hpp>

#include "serving.hpp"

/// connect_options::dial. The small examples go through real proxies.
namespace taskwire::test {
namespace {

asio::ip::tcp::socket socket_to(std::uint16_t port, const dial_attempt& attempt) {
    asio::ip::tcp::socket socket{attempt.get_executor()};
    socket.connect({asio::ip::address_v4::loopback(), port});
    return socket;
}

void dial_stream(const dial_attempt& attempt) {
    auto socket = socket_to(attempt.where().port, attempt);
    const auto stream =
        std::make_shared<asio::buffered_read_stream<asio::ip::tcp::socket>>(attempt.get_executor());
    stream->next_layer() = std::move(socket);
    attempt.connected(stream);
}

error failure_to_dial(const connect_options& options) {
    client_thread on;
    return failure_of(connection::connect(on.executor(), options, use_future));
}

TEST_SUITE("dial") {
    TEST_CASE("a client dials for each connection, and takes any stream") {
        std::atomic<int> attempts = 0;
        auto options = shared_broker();
        options.dial = [&](const dial_attempt& attempt) {
            if (++attempts == 1)
                throw std::runtime_error{"not yet"};
            dial_stream(attempt);
            attempt.failed(asio::error::fault); // the first answer counts
        };
        restored with{options};
        with.lose();
        with.seen.recovered();
        with.confirm("nowhere", std::string(1'000'000, 'x'));
        CHECK(attempts == 3);
    }

    TEST_CASE("TLS goes on top of a dialled socket, for the endpoint's name") {
        auto options = shared_broker_with_tls();
        options.dial = [](const dial_attempt& attempt) {
            attempt.connected(socket_to(attempt.where().port, attempt));
        };
        CHECK(!on_broker{options}.new_queue().empty());
        options.tls.server_name = {};
        options.endpoints.front().host = "127.0.0.99";
        CHECK(failure_to_dial(options).code() == errc::certificate_wrong_name);
    }

    TEST_CASE("a stream is not taken in place of TLS") {
        auto options = shared_broker();
        options.endpoints.front().tls = true;
        options.dial = dial_stream;
        CHECK(failure_to_dial(options).code() == errc::tls_options_refused);
    }

    TEST_CASE("a coroutine that does not connect") {
        auto options = shared_broker();
        duration wait = 0s;
        options.dial = dial_with([&](const endpoint&) -> asio::awaitable<asio::ip::tcp::socket> {
            asio::steady_timer timer{co_await asio::this_coro::executor, wait};
            co_await timer.async_wait(asio::use_awaitable);
            throw std::runtime_error{"no way"};
        });
        CHECK(failure_to_dial(options).what() == "the dial callback has failed: cannot dial " +
                                                     to_string(options.endpoints.front()) +
                                                     ": no way");
        wait = 1h; // unless it is cancelled, the thread does not run out of work
        options.connect_timeout = 20ms;
        CHECK(failure_to_dial(options).code() == asio::error::timed_out);
    }

    TEST_CASE("a socket that comes too late is closed") {
        server listener;
        client_thread on;
        std::promise<dial_attempt> asked;
        auto options = options_for(listener.port());
        options.connect_timeout = 20ms;
        options.dial = [&](const dial_attempt& attempt) { asked.set_value(attempt); };
        CHECK(failure_of(connection::connect(on.executor(), options, use_future)).code() ==
              asio::error::timed_out);
        const auto late = take(asked.get_future());
        late.connected(socket_to(listener.port(), late));
        CHECK_NOTHROW(listener.accept().expect_eof());
    }
}

} // namespace
} // namespace taskwire::test
