#include <doctest/doctest.h>

#include <atomic>
#include <stdexcept>

#include <asio/detached.hpp>
#include <openssl/ssl.h>

#include <taskwire/client.hpp>

#include "tls_client.hpp"

/// What `tls_options::configure_context` can do, and how its failures are reported.
using namespace taskwire;
using namespace taskwire::test;

namespace {

bool use_key_file(SSL_CTX* context, const std::string& file) {
    return SSL_CTX_use_PrivateKey_file(context, certificate_path(file).c_str(), SSL_FILETYPE_PEM) ==
           1;
}

/// Connects to a server that demands a certificate. Returns the error, or an empty text.
std::string log_in_with(const tls_options& tls) {
    tls_identity identity;
    identity.demand_client_certificate();
    client_thread client;
    server listener;
    auto options = secure_options(listener.port());
    options.tls = tls;
    auto opening = connection::connect(client.executor(), options, use_future);
    auto far = listener.accept();
    if (!far.secure(identity)) {
        far.hang_up();
        return failure_of(std::move(opening)).what();
    }
    far.open();
    take(std::move(opening)).close(asio::detached);
    far.expect_goodbye();
    return {};
}

tls_options options_without_key() {
    return {.ca_file = certificate_path("ca.pem"),
            .certificate_file = certificate_path("client.pem")};
}

} // namespace

TEST_SUITE("tls") {
    TEST_CASE("configure_context supplies the key, with password data of its own") {
        std::string passphrase = "let me in";
        auto tls = options_without_key();
        tls.configure_context = [&](SSL_CTX* context) {
            CHECK(SSL_CTX_get_min_proto_version(context) == TLS1_2_VERSION);
            SSL_CTX_set_app_data(context, passphrase.data());
            SSL_CTX_set_default_passwd_cb_userdata(context, passphrase.data());
            return use_key_file(context, "client-encrypted.key");
        };
        CHECK(log_in_with(tls).empty());
    }

    TEST_CASE("configure_context can refuse a server, but does not turn verification off") {
        auto tls = options_without_key();
        tls.key_file = certificate_path("client.key");
        tls.configure_context = [](SSL_CTX* context) {
            SSL_CTX_set_verify(context, SSL_VERIFY_PEER, [](int, X509_STORE_CTX*) { return 0; });
            return true;
        };
        CHECK(contains(log_in_with(tls), "application verification failure"));
        tls.insecure_no_verification = true;
        CHECK(contains(log_in_with(tls), "certificate verify failed"));

        tls.insecure_no_verification = false;
        tls.ca_file = certificate_path("other-ca.pem");
        tls.configure_context = [](SSL_CTX* context) {
            SSL_CTX_set_verify(context, SSL_VERIFY_NONE, nullptr);
            return true;
        };
        CHECK(contains(log_in_with(tls), make_error_code(errc::certificate_untrusted).message()));
    }

    TEST_CASE("configure_context is not called again after it has failed") {
        struct row {
            bool (*configure)(SSL_CTX*);
            std::string text;
        };
        for (const auto& mistake : {
                 row{[](SSL_CTX*) { return false; }, "configure_context has failed"},
                 row{[](SSL_CTX* context) { return use_key_file(context, "server.key"); },
                     "configure_context has failed: key values mismatch"},
                 row{[](SSL_CTX*) -> bool { throw std::runtime_error{"no token"}; },
                     "configure_context has thrown: no token"},
                 row{[](SSL_CTX*) { return true; }, "its private key is missing"},
             }) {
            CAPTURE(mistake.text);
            std::atomic<int> call_count = 0;
            client_thread thread;
            const server listener;
            client_options options;
            options.connect = secure_options(listener.port());
            options.connect.endpoints.push_back(options.connect.endpoints.front());
            options.connect.tls = options_without_key();
            options.connect.tls.configure_context = [&](SSL_CTX* context) {
                ++call_count;
                return mistake.configure(context);
            };
            for (const auto& fault :
                 {failure_of(connection::connect(thread.executor(), options.connect, use_future)),
                  failure_of(client::open(thread.executor(), options, use_future))}) {
                CHECK(fault.code() == errc::tls_options_refused);
                CHECK_MESSAGE(contains(fault.what(), mistake.text), std::string{fault.what()});
                CHECK(fault.reason()->scope == close_scope::connection);
            }
            CHECK(call_count == 2);
        }
    }
}
