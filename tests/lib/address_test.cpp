#include <doctest/doctest.h>

#if defined(__linux__)
#include <pthread.h>
#endif

#include <algorithm>
#include <filesystem>
#include <set>

#include <asio/error.hpp>

#include <taskwire/detail/transport/connector.hpp>

#include "client.hpp"

using namespace taskwire;
using namespace taskwire::test;

namespace {

#if defined(__linux__)
std::set<std::filesystem::path> threads() {
    return {std::filesystem::directory_iterator{"/proc/self/task"}, {}};
}
#endif

asio::ip::tcp::endpoint address_of(const server& which) {
    return {asio::ip::address_v4::loopback(), which.port()};
}

connect_options options_for_both(const server& first, const server& second) {
    auto result = options_for(first.port());
    result.endpoints.push_back({"127.0.0.1", second.port(), false});
    return result;
}

#if defined(__linux__)
/// While it exists no thread can start: its stack would need the whole address space.
class no_further_thread {
  public:
    no_further_thread() {
        ::pthread_getattr_default_np(&normal_);
        pthread_attr_t huge;
        ::pthread_attr_init(&huge);
        ::pthread_attr_setstacksize(&huge, SIZE_MAX / 16 * 15);
        ::pthread_setattr_default_np(&huge);
        ::pthread_attr_destroy(&huge);
    }
    no_further_thread(const no_further_thread&) = delete;
    no_further_thread& operator=(const no_further_thread&) = delete;
    ~no_further_thread() {
        ::pthread_setattr_default_np(&normal_);
        ::pthread_attr_destroy(&normal_);
    }

  private:
    pthread_attr_t normal_{};
};
#endif

struct attempt_result {
    std::error_code fault;
    detail::connector::addresses untried;
};

/// What comes of an attempt at a name that has these addresses.
attempt_result connect_to_one_of(detail::connector::addresses known,
                                 const connect_options& options) {
    client_thread client;
    const strand on{client.executor()};
    std::promise<attempt_result> result;
    const auto attempt = std::make_shared<detail::connector>(
        on, endpoint{"a name", 1}, options,
        [&](const detail::diagnosis& fault, detail::stream, detail::connector::addresses untried) {
            result.set_value({fault.code, std::move(untried)});
        });
    asio::post(on, [&] { attempt->start(std::move(known)); });
    return take(result.get_future());
}

} // namespace

TEST_SUITE("connect") {
    TEST_CASE("an address that does not answer does not keep us from the next one") {
        server deaf{0}; // its queue is full: the kernel ignores further connections
        const auto crowd = deaf.fill_queue();
        const server second;
        auto options = options_for(1);
        const auto begin = std::chrono::steady_clock::now();
        SUBCASE("while it may still answer") {
            options.connect_timeout = 10min;
        }
        SUBCASE("with less time than until the next one's turn") {
            options.connect_timeout = 20ms;
        }
        const auto [fault, untried] =
            connect_to_one_of({address_of(deaf), address_of(second)}, options);
        CHECK(!fault);
        CHECK(untried == detail::connector::addresses{address_of(deaf)});
        CHECK(std::chrono::steady_clock::now() - begin < patience);
    }

    TEST_CASE("addresses that refuse are tried to the last, and then it is their error") {
        detail::connector::addresses known;
        {
            const server gone;
            const server gone_too;
            known = {address_of(gone), address_of(gone_too)};
        }
        const auto refused = connect_to_one_of(known, options_for(1));
        CHECK(refused.fault == make_error_code(asio::error::connection_refused));
        CHECK(refused.untried.empty());
        const server last;
        known.push_back(address_of(last));
        CHECK(!connect_to_one_of(known, options_for(1)).fault);
    }

    TEST_CASE("a host that accepts and hangs up is not the last one") {
        client_thread client;
        server balancer;
        server broker;
        const auto options = options_for_both(balancer, broker);
        auto opening = connection::connect(client.executor(), options, use_future);
        auto idle = balancer.accept();
        SUBCASE("at once") {}
        SUBCASE("before the login is through") {
            idle.expect_header();
            idle.send_start();
            idle.expect<spec::connection::start_ok>();
        }
        SUBCASE("and says that it shuts down") {
            idle.expect_header();
            idle.send_start();
            idle.expect<spec::connection::start_ok>();
            idle.send(0, spec::connection::close{320, "CONNECTION_FORCED - shutdown", 0, 0});
        }
        idle.hang_up();
        auto far = broker.accept();
        far.open();
        const auto near = take(std::move(opening));
        CHECK(near);
        auto closing = near.close(use_future);
        far.expect_goodbye();
        take(std::move(closing));
    }

    TEST_CASE("when every host hangs up, that is the error") {
        client_thread client;
        server first;
        server second;
        const auto options = options_for_both(first, second);
        auto opening = connection::connect(client.executor(), options, use_future);
        first.accept().hang_up();
        second.accept().hang_up();
        CHECK(failure_of(std::move(opening)).code() == errc::connection_lost);
        CHECK(client.ended());
    }

    TEST_CASE("a login that one host refuses is not tried at the next one") {
        client_thread client;
        server first;
        const server second;
        const auto options = options_for_both(first, second);
        auto opening = connection::connect(client.executor(), options, use_future);
        auto far = first.accept();
        far.expect_header();
        far.send_start();
        far.expect<spec::connection::start_ok>();
        far.send(0, spec::connection::close{403, "ACCESS_REFUSED", 0, 0});
        CHECK(failure_of(std::move(opening)).code() == errc::login_refused);
        CHECK(client.ended());
    }

    TEST_CASE("closing while a host delays the login does not lead to the next host") {
        client_thread client;
        server first;
        const server second;
        const auto options = options_for_both(first, second);
        const auto core = detail::connection_core::make(client.executor(), options);
        std::promise<std::error_code> opened;
        asio::post(core->get_strand(), [&] {
            core->start(1, [&](const failure& what) { opened.set_value(what.code); });
        });
        auto far = first.accept();
        far.expect_header();
        asio::post(core->get_strand(), [&] { core->close(0, {}); });
        CHECK(take(opened.get_future()) == errc::connection_closed);
        CHECK(client.ended());
    }

#if defined(__linux__)
    TEST_CASE("a name is an error when there is no thread to resolve it") {
        client_thread client;
        const no_further_thread none;
        auto options = options_for(1);
        options.endpoints[0].host = "localhost";
        CHECK(failure_of(connection::connect(client.executor(), options, use_future)).code() ==
              make_error_code(asio::error::try_again));
    }

    TEST_CASE("a numeric address takes no thread") {
        client_thread client;
        server listener;
        const auto before = threads();
        auto opening =
            connection::connect(client.executor(), options_for(listener.port()), use_future);
        listener.accept().open();
        const auto near = take(std::move(opening));
        CHECK(std::ranges::includes(before, threads())); // one of an earlier test may have ended
    }
#endif
}
