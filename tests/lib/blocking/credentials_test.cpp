#include <filesystem>
#include <fstream>
#include <sstream>

#include <taskwire/detail/recovery/login_certificate.hpp>

#include "played.hpp"
#include "tls_identity.hpp"

/// Tokens and client certificates that change while a client runs.
namespace taskwire::test::rotation {
namespace {

std::string pem_of(std::string_view file) {
    std::ostringstream text;
    text << std::ifstream{certificate_path(file)}.rdbuf();
    return text.str();
}

struct mutual_tls {
    mutual_tls() {
        identity.demand_client_certificate();
        options.connect.endpoints[0].tls = true;
        tls.ca_file = certificate_path("ca.pem");
    }
    bool accept() {
        far = listener.accept();
        if (!far.secure(identity)) {
            far.hang_up();
            return false;
        }
        far.open();
        return true;
    }
    blocking::client connect() {
        auto opening = aside([&] { return blocking::client{options}; });
        accept();
        return opening.get();
    }

    tls_identity identity;
    server listener;
    peer far;
    client_options options = options_at(listener.port());
    tls_options& tls = options.connect.tls;
};

} // namespace

TEST_SUITE_BEGIN("scripted");

TEST_CASE("a token is renewed before it expires, also after a failure of the provider") {
    client_options options;
    options.connect.credentials_provider =
        [count = std::make_shared<int>()](proto::credentials& login) {
            login.password = "token " + std::to_string(++*count);
            login.expires_at = std::chrono::system_clock::now() + 3s;
            return *count == 2 ? make_error_code(std::errc::io_error) : std::error_code{};
        };
    played pair{{}, options};
    CHECK(pair.far.expect<spec::connection::update_secret>()->new_secret == "token 3");
}

TEST_CASE("a provider's exception in a renewal is logged, and fails no call") {
    std::promise<void> logged;
    client_options options;
    options.connect.on_log = [&](log_level, std::string_view text, std::string_view) {
        if (text.ends_with("the vault is sealed"))
            logged.set_value();
    };
    options.connect.credentials_provider =
        [count = std::make_shared<int>()](proto::credentials& login) {
            if (++*count == 2)
                throw std::runtime_error{"the vault is sealed"};
            login.expires_at = std::chrono::system_clock::now() + 3s;
            return std::error_code{};
        };
    auto warning = logged.get_future();
    played pair{{}, options};
    REQUIRE(warning.wait_for(20s) == std::future_status::ready);
    CHECK_NOTHROW(static_cast<void>(pair.near->read_counters()));
}

TEST_CASE_FIXTURE(mutual_tls, "a client certificate and its key can be in memory") {
    tls.certificate_pem = pem_of("client.pem") + pem_of("ca.pem") + pem_of("client.key");
    CHECK_NOTHROW(connect());
    tls.key_pem = pem_of("client-encrypted.key");
    CHECK(says(thrown_by([&] { return connect(); }), "the private key from key_pem"));
    tls.key_passphrase = "let me in";
    CHECK_NOTHROW(connect());
    tls.certificate_pem = "client.pem";
    CHECK(says(thrown_by([&] { return connect(); }), "certificate from certificate_pem"));
}

TEST_CASE_FIXTURE(mutual_tls, "the trusted certificates can be in memory") {
    tls.certificate_pem = pem_of("client.pem") + pem_of("client.key");
    tls.ca_pem = pem_of("other-ca.pem");
    CHECK(thrown_by([&] { return connect(); }).code() == errc::certificate_untrusted);
    tls.ca_file.clear();
    tls.ca_pem += pem_of("ca.pem");
    CHECK_NOTHROW(connect());
    tls.ca_pem = "ca.pem";
    CHECK(says(thrown_by([&] { return connect(); }), "certificates from ca_pem"));
}

TEST_CASE_FIXTURE(mutual_tls, "a client falls back to the certificate that has last logged in") {
    const auto file = std::filesystem::temp_directory_path() /
                      ("taskwire-rotated-" + std::to_string(listener.port()));
    tls.certificate_file = file.string();
    std::ofstream{file} << pem_of("client.pem") + pem_of("client.key");
    const auto near = connect();
    const std::string stranger = pem_of("client-stranger.pem");
    for (const auto& broken : {std::string{}, stranger + pem_of("client.key"),
                               stranger + pem_of("client-stranger.key")}) {
        std::ofstream{file} << broken;
        far.hang_up();
        CHECK_FALSE(accept());
        CHECK(accept());
    }
    std::filesystem::remove(file);
}

TEST_CASE("a refusal of the earlier certificate does not make an outage fatal") {
    detail::login_certificate certificate;
    tls_options tls;
    tls.certificate_pem = "expires";
    certificate.begin_login(tls);
    CHECK_FALSE(certificate.end_login({}));
    tls.certificate_pem = "renewed";
    certificate.begin_login(tls);
    CHECK(certificate.end_login({errc::connection_lost}));
    CHECK(certificate.begin_login(tls).certificate_pem == "expires");
    CHECK_FALSE(certificate.end_login({errc::client_certificate_refused}));
    CHECK(certificate.outcome().code == errc::connection_lost);
}

TEST_SUITE_END();

} // namespace taskwire::test::rotation
