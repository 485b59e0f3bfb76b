#include <doctest/doctest.h>

#include <taskwire/blocking.hpp>

#include "restored.hpp"
#include "tls_identity.hpp"

using namespace taskwire;
using namespace taskwire::test;

TEST_SUITE("login") {
    TEST_CASE("PLAIN and AMQPLAIN, with the right password and with a wrong one") {
        for (const char* mechanism : {"PLAIN", "AMQPLAIN"}) {
            CAPTURE(mechanism);
            auto options = shared_broker();
            options.protocol.mechanisms = {mechanism};
            on_broker with{options};
            CHECK(!with.new_queue().empty());
            options.protocol.credentials.password = "wrong";
            client_thread client;
            const auto what =
                failure_of(connection::connect(client.executor(), options, use_future));
            CHECK(what.code() == errc::login_refused);
            CHECK(std::string{what.what()}.find("wrong") == std::string::npos);
        }
    }

    TEST_CASE("after a refused permission, the next copy is tried only some seconds later") {
        control_shared_broker("add_user no-configure secret");
        control_shared_broker("set_permissions no-configure '^$' '.*' '.*'");
        client_options options;
        options.connect = shared_broker();
        const blocking::client owner{options};
        const table short_lived{{"x-expires", 60'000}};
        owner.request(spec::queue::declare{.queue = "no-configure", .arguments = short_lived});
        REQUIRE(
            owner.open_publisher().publish({.routing_key = "no-configure"}, {}, "").confirmed());
        options.connect.protocol.credentials = {"no-configure", "secret"};
        options.connect.on_log = [](auto...) {};
        const blocking::client client{options};
        const auto consumer = client.open_consumer("no-configure");
        const spec::queue::declare failed{.queue = "no-configure.failed", .arguments = short_lived};

        const auto start = std::chrono::steady_clock::now();
        std::promise<void> refusal;
        int call_count = 0;
        auto running = std::async(std::launch::async, [&] {
            const auto fail = [&](const delivery&) {
                if (++call_count == 2)
                    refusal.set_value();
                throw permanent_error{"the order is empty"};
            };
            consumer.run(fail, {.requeue_pause = 50ms});
        });
        take(refusal.get_future());
        owner.request(failed);
        CHECK(owner.open_consumer(failed.queue, {.no_ack = true}).next_within(60s));
        CHECK(std::chrono::steady_clock::now() - start >= 5s);
        consumer.cancel();
        running.get();
    }

    TEST_CASE("EXTERNAL: the user is the one of the certificate") {
        control_shared_broker("add_user taskwire-client unused");
        control_shared_broker("set_permissions taskwire-client '.*' '.*' '.*'");
        auto options = shared_broker_with_tls();
        options.protocol.mechanisms = {"EXTERNAL"};
        SUBCASE("with a certificate") {
            options.tls.certificate_file = certificate_path("client.pem");
            options.tls.key_file = certificate_path("client-encrypted.key");
            options.tls.key_passphrase = "let me in";
            on_broker with{options};
            const auto queue = with.new_queue();
            const auto to = with.open_publisher();
            // The broker refuses a message that claims to be of another user (406).
            CHECK(take(to.publish({.routing_key = queue}, {.user_id = "taskwire-client"}, "mine",
                                  use_future))
                      .confirmed());
            CHECK(take(to.publish({.routing_key = queue}, {.user_id = "guest"}, "not mine",
                                  use_future))
                      .what() == publish_outcome::kind::refused);
        }
        SUBCASE("without one the broker offers it all the same, and refuses it") {
            client_thread client;
            const auto what =
                failure_of(connection::connect(client.executor(), options, use_future));
            CHECK(what.code() == errc::login_refused);
        }
        control_shared_broker("delete_user taskwire-client");
    }

    /// *Source*: rabbit_auth_backend_internal of 3.10: its secrets do not expire, and it takes any.
    TEST_CASE("a secret is renewed, and the connection lives on") {
        on_broker with;
        take(with.near.update_secret("a new one", "the old one expires", use_future));
        CHECK(!with.new_queue().empty());
    }

    TEST_CASE("a client logs in again with the secret that was renewed") {
        control_shared_broker("add_user renewing old");
        control_shared_broker("set_permissions renewing '.*' '.*' '.*'");
        {
            auto where = shared_broker();
            where.protocol.credentials = {"renewing", "old"};
            restored with{where};
            control_shared_broker("change_password renewing new");
            take(with.near.update_secret("new", "rotation", use_future));
            for (int loss = 0; loss < 2; ++loss) {
                with.lose();
                with.seen.recovered();
            }
            take(with.near.close(use_future));
        }
        control_shared_broker("delete_user renewing");
    }

    TEST_CASE("a long token passes where the broker takes it, else the error tells the limit") {
        auto options = shared_broker();
        options.protocol.credentials = {"oauth", std::string(9'000, 't')};
        control_shared_broker("add_user oauth " + options.protocol.credentials.password);
        control_shared_broker("set_permissions oauth '.*' '.*' '.*'");
        client_thread client;
        const auto what = failure_of(connection::connect(client.executor(), options, use_future));
        CHECK(what.code() == errc::login_refused);
        CHECK(std::string{what.what()}.find("initial_frame_max") != std::string::npos);
        control_shared_broker("eval 'application:set_env(rabbit, initial_frame_max, 32768).'");
        on_broker with{options};
        CHECK(!with.new_queue().empty());
        control_shared_broker("eval 'application:unset_env(rabbit, initial_frame_max).'");
        control_shared_broker("delete_user oauth");
    }

    TEST_CASE("credentials are asked for at each login") {
        auto options = shared_broker();
        int asked = 0;
        options.credentials_provider =
            [&asked, right = options.protocol.credentials](proto::credentials& who) {
                who = right;
                ++asked;
                return std::error_code{};
            };
        options.protocol.credentials = {"nobody", "nothing"};
        for (int i = 1; i <= 2; ++i) {
            on_broker with{options};
            CHECK(asked == i);
        }
    }
}
