#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>

#include <asio/detached.hpp>
#include <openssl/x509.h>

#include <taskwire/client.hpp>

#include "tls_client.hpp"
#include "windows_store.hpp"

/// Which certificates client and server accept.
using namespace taskwire;
using namespace taskwire::test;

namespace {

/// The outcome of a connection to a server with that identity.
struct attempt {
    std::error_code code; ///< none: the connection opens
    std::string text;
    std::string server_name; ///< requested by the client
};

attempt try_to_connect(const tls_identity& as, connect_options options) {
    client_thread client;
    server listener;
    options.endpoints[0].port = listener.port();
    auto opening = connection::connect(client.executor(), options, use_future);
    auto far = listener.accept();
    attempt result;
    const bool accepted = far.secure(as);
    result.server_name = far.server_name();
    if (accepted) {
        far.open();
        take(std::move(opening)).close(asio::detached);
        far.expect_goodbye();
    } else {
        far.hang_up();
        const auto what = failure_of(std::move(opening));
        result = {what.code(), what.what(), result.server_name};
    }
    CHECK(client.ended());
    return result;
}

/// The error text for a server whose issuer these options do not trust.
std::string distrust_of(const tls_options& tls) {
    auto options = secure_options(0);
    options.tls = tls;
    const auto result = try_to_connect(tls_identity{"stranger"}, options);
    CHECK(result.code == errc::certificate_untrusted);
    return result.text;
}

} // namespace

TEST_SUITE("tls") {
    TEST_CASE("the server's certificate decides") {
        struct row {
            const char* certificate;
            const char* host;
            std::error_code expected;
            const char* text;
        };
        for (const auto& [certificate, host, expected, text] : {
                 row{"server", "127.0.0.1", {}, ""},
                 row{"server", "localhost", {}, ""},
                 row{"name-only", "localhost", {}, ""},
                 row{"name-only", "127.0.0.1", errc::certificate_wrong_name,
                     "it is for DNS:localhost"},
                 row{"wrong-name", "localhost", errc::certificate_wrong_name,
                     "it is for DNS:elsewhere.example"},
                 row{"wrong-ip", "127.0.0.1", errc::certificate_wrong_name,
                     "it is for IP Address:192.0.2.1"},
                 row{"expired", "127.0.0.1", errc::certificate_expired,
                     "CN=taskwire test expired, until "},
                 row{"not-yet-valid", "127.0.0.1", errc::certificate_not_yet_valid,
                     "CN=taskwire test not-yet-valid, from "},
                 row{"self-signed", "127.0.0.1", errc::certificate_untrusted,
                     "(self-signed certificate)"},
                 row{"stranger", "127.0.0.1", errc::certificate_untrusted,
                     "issued by CN=taskwire test other-ca ("},
                 row{"client", "127.0.0.1", errc::certificate_refused, "purpose"},
                 row{"revoked", "127.0.0.1", {}, ""}, // revocation is not checked
             }) {
            CAPTURE(certificate);
            CAPTURE(host);
            if (!is_known_host(host))
                continue;
            const auto got = try_to_connect(tls_identity{certificate}, secure_options(0, host));
            CHECK(got.code == expected);
            CAPTURE(got.text);
            CHECK(contains(got.text, text));
            if (expected)
                CHECK(contains(got.text, std::string{": "} + host + ":"));
        }
    }

    TEST_CASE("a client does not try again what a certificate, an option or the port forbids") {
        const auto end_of_client = [](const connect_options& to, auto&& answer) {
            client_thread runner;
            server listener;
            client_options options;
            options.connect = to;
            options.connect.endpoints[0].port = listener.port();
            auto opening = client::open(runner.executor(), options, use_future);
            auto far = listener.accept();
            answer(far);
            far.hang_up();
            const auto why = failure_of(std::move(opening)).code();
            CHECK(runner.ended());
            return why;
        };
        const auto shown = [&](const char* certificate, const connect_options& to) {
            return end_of_client(to,
                                 [&](peer& far) { CHECK(!far.secure(tls_identity{certificate})); });
        };
        const auto usual = secure_options(0);
        CHECK(shown("stranger", usual) == errc::certificate_untrusted);
        CHECK(shown("expired", usual) == errc::certificate_expired);
        CHECK(shown("not-yet-valid", usual) == errc::certificate_not_yet_valid);
        CHECK(shown("wrong-ip", usual) == errc::certificate_wrong_name);
        CHECK(shown("client", usual) == errc::certificate_refused);
        auto with_list = usual;
        with_list.tls.crl_file = certificate_path("crl.pem");
        CHECK(shown("revoked", with_list) == errc::certificate_revoked);

        tls_identity demanding;
        demanding.demand_client_certificate();
        CHECK(end_of_client(usual, [&](peer& far) { CHECK(!far.secure(demanding)); }) ==
              errc::client_certificate_refused);
        auto with_no_file = usual;
        with_no_file.tls.ca_file = "/nowhere/ca.pem";
        CHECK(end_of_client(with_no_file, [](peer&) {}) == errc::tls_options_refused);
        CHECK(end_of_client(usual, [](peer& far) { far.send_bytes("HTTP/1.1 400 Bad\r\n"); }) ==
              errc::tls_not_spoken);
        CHECK(end_of_client(options_for(0), [](peer& far) {
                  far.expect_header();
                  far.send_bytes({"\x15\x03\x03\0\x02\x02\x46", 7}); // fatal: protocol_version
              }) == errc::tls_required);
    }

    TEST_CASE("a revocation list is heeded") {
        auto options = secure_options(0);
        options.tls.crl_file = certificate_path("crl.pem");
        const auto got = try_to_connect(tls_identity{"revoked"}, options);
        CHECK(got.code == errc::certificate_revoked);
        CHECK(contains(got.text, "CN=taskwire test revoked"));
        CHECK(!try_to_connect(tls_identity{}, options).code);
    }

    TEST_CASE("the error says if the options name no trusted certificate") {
        const std::string hint = "; no trusted certificates were found in '";
        for (const auto& directory : {certificate_path("."), certificate_path("missing")})
            CHECK(contains(distrust_of({.ca_directory = directory}), hint + directory));
        CHECK(contains(distrust_of({.ca_file = certificate_path("crl.pem")}), hint));
        CHECK(!contains(distrust_of({.ca_file = certificate_path("ca.pem")}), hint));
        CHECK(!contains(distrust_of({.ca_directory = certificate_path("hashed")}), hint));
    }

#if defined(_WIN32)
    // It changes the machine's certificate store, so it runs only on request.
    TEST_CASE("the Windows certificate store decides" *
              doctest::skip(std::getenv("TASKWIRE_TEST_WINDOWS_STORE") == nullptr)) {
        auto options = secure_options(0);
        const auto authority = std::exchange(options.tls.ca_file, "");
        const auto verdict = [&] { return try_to_connect(tls_identity{}, options).code; };
        REQUIRE(verdict() == errc::certificate_untrusted);
        SUBCASE("a root is trusted, unless it is also among the untrusted certificates") {
            const stored_certificate root{L"Root", authority};
            CHECK(!verdict());
            const stored_certificate ban{L"Disallowed", authority};
            CHECK(verdict() == errc::certificate_untrusted);
        }
        SUBCASE("a root for servers is trusted, unless a CA file replaces the store") {
            const stored_certificate root{L"Root", authority, "1.3.6.1.5.5.7.3.1"};
            CHECK(!verdict());
            options.tls.ca_file = certificate_path("other-ca.pem");
            CHECK(verdict() == errc::certificate_untrusted);
        }
        SUBCASE("a root for code signing is not") {
            const stored_certificate root{L"Root", authority, "1.3.6.1.5.5.7.3.3"};
            CHECK(verdict() == errc::certificate_untrusted);
        }
        SUBCASE("a root in OpenSSL's own folder is not") {
            namespace fs = std::filesystem;
            const fs::directory_iterator root{certificate_path("hashed")};
            const auto copy = X509_get_default_cert_dir() / root->path().filename();
            fs::create_directories(copy.parent_path());
            fs::copy_file(root->path(), copy);
            CHECK(verdict() == errc::certificate_untrusted);
            fs::remove(copy);
        }
    }
#else
    TEST_CASE("the error says if the environment names no trusted certificate") {
        ::setenv("SSL_CERT_FILE", "/nowhere", 1);
        ::setenv("SSL_CERT_DIR", "/nowhere", 1);
        CHECK(contains(distrust_of({}), "no trusted certificates were found in SSL_CERT_FILE"));
        ::setenv("SSL_CERT_DIR", ("/nowhere:" + certificate_path("hashed")).c_str(), 1);
        CHECK(!contains(distrust_of({}), "no trusted certificates"));
        ::unsetenv("SSL_CERT_FILE");
        ::unsetenv("SSL_CERT_DIR");
    }

    TEST_CASE("without a file of authorities the system's count") {
        auto options = secure_options(0);
        options.tls.ca_file.clear();
        CHECK(try_to_connect(tls_identity{}, options).code == errc::certificate_untrusted);
        // OpenSSL's variable for the system's store.
        ::setenv("SSL_CERT_FILE", certificate_path("ca.pem").c_str(), 1);
        CHECK(!try_to_connect(tls_identity{}, options).code);
        options.tls.ca_file = certificate_path("other-ca.pem"); // in place of the system's
        CHECK(try_to_connect(tls_identity{}, options).code == errc::certificate_untrusted);
        ::unsetenv("SSL_CERT_FILE");
    }
#endif

    TEST_CASE("a wildcard stands for a whole label or for nothing") {
        auto options = secure_options(0);
        options.tls.server_name = "mq1.taskwire.example";
        CHECK(!try_to_connect(tls_identity{"wildcard"}, options).code);
        CHECK(try_to_connect(tls_identity{"partial-wildcard"}, options).code ==
              errc::certificate_wrong_name);
    }

    TEST_CASE("verification can be turned off, and only so") {
        auto options = secure_options(0);
        options.tls = {};
        options.tls.insecure_no_verification = true;
        CHECK(!try_to_connect(tls_identity{"self-signed"}, options).code);
        CHECK(!try_to_connect(tls_identity{"wrong-name"}, options).code);
    }

    TEST_CASE("names are told to the server, addresses are not") {
        if (!is_known_host("localhost"))
            return;
        auto options = secure_options(0, "localhost");
        CHECK(try_to_connect(tls_identity{}, options).server_name == "localhost");
        options.tls.send_server_name = false;
        CHECK(try_to_connect(tls_identity{}, options).server_name.empty());
        options = secure_options(0);
        CHECK(try_to_connect(tls_identity{}, options).server_name.empty());
        options.tls.server_name = "elsewhere.example"; // as through a tunnel
        const auto got = try_to_connect(tls_identity{"wrong-name"}, options);
        CHECK(got.server_name == "elsewhere.example");
        CHECK(!got.code);
        CHECK(try_to_connect(tls_identity{}, options).code == errc::certificate_wrong_name);
    }

    TEST_CASE("a client certificate, in both versions of TLS") {
        for (const int version : {2, 3}) {
            CAPTURE(version);
            tls_identity demanding;
            demanding.demand_client_certificate();
            if (version == 2)
                demanding.limit_version(2);
            auto options = secure_options(0);
            auto got = try_to_connect(demanding, options);
            CHECK(got.code == errc::client_certificate_refused);
            options.tls.certificate_file = certificate_path("client.pem");
            options.tls.key_file = certificate_path("client.key");
            CHECK(!try_to_connect(demanding, options).code);
            options.tls.key_file = certificate_path("client-encrypted.key");
            options.tls.key_passphrase = "let me in";
            CHECK(!try_to_connect(demanding, options).code);
            for (const std::string name : {"client-expired", "client-stranger"}) {
                CAPTURE(name);
                options.tls.certificate_file = certificate_path(name + ".pem");
                options.tls.key_file = certificate_path(name + ".key");
                CHECK(try_to_connect(demanding, options).code == errc::client_certificate_refused);
            }
        }
    }

    TEST_CASE("options that cannot be used are told before anything is sent") {
        struct row {
            const char* name;
            tls_options options;
            std::string text;
        };
        const auto cert = certificate_path("client.pem");
        const auto key = certificate_path("client-encrypted.key");
        const std::string cannot_read_key = "wrong passphrase, or cannot read the private key "
                                            "from '" +
                                            key + "'";
        const row rows[] = {
            {"no file",
             {.ca_file = "nowhere.pem"},
             "'nowhere.pem': " + std::system_category().message(ENOENT)},
            {"no certificates", {.ca_file = key}, "cannot read certificates from '" + key + "'"},
            {"no list", {.crl_file = cert}, "cannot read revoked certificates from '" + cert + "'"},
            {"no certificate",
             {.certificate_file = key},
             "cannot read the client certificate from"},
            {"no passphrase", {.certificate_file = cert, .key_file = key}, cannot_read_key},
            {"wrong passphrase",
             {.certificate_file = cert, .key_file = key, .key_passphrase = "s3cret"},
             cannot_read_key},
            {"another's key",
             {.certificate_file = cert, .key_file = certificate_path("server.key")},
             "server.key'"},
            {"a key alone", {.key_file = key}, "a private key is given without a certificate"},
        };
        for (const auto& [name, tls, text] : rows) {
            CAPTURE(name);
            client_thread client;
            server listener;
            auto options = secure_options(listener.port());
            options.tls = tls;
            auto opening = connection::connect(client.executor(), options, use_future);
            auto far = listener.accept();
            const auto what = failure_of(std::move(opening));
            CHECK(what.code() == errc::tls_options_refused);
            CAPTURE(what.what());
            CHECK(contains(what.what(), text));
            CHECK(!contains(what.what(), "s3cret"));
            far.expect_eof();
            CHECK(client.ended());
        }
    }

    TEST_CASE("TLS 1.1 is not enough") {
        tls_identity old;
        old.limit_version(1);
        const auto got = try_to_connect(old, secure_options(0));
        CHECK(got.code == errc::tls_failed);
        CHECK(contains(got.text, "the server has no TLS 1.2 or newer"));
    }
}
