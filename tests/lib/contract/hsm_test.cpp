#include <atomic>
#include <cstdlib>
#include <memory>

#include <openssl/engine.h>
#include <openssl/ssl.h>

#include <lib/blocking/support.hpp>

#include "apis.hpp"

/// Logins with a key that stays in a token. `with_softhsm.sh` prepares the token and the user.
namespace taskwire::test {
namespace {

std::string required_variable(const char* name) {
    const char* const value = std::getenv(name);
    REQUIRE_MESSAGE(value != nullptr, name);
    return value;
}

ENGINE* pkcs11_engine() {
    static ENGINE* const engine = [] {
        ENGINE* const loaded = ENGINE_by_id("pkcs11");
        return loaded != nullptr && ENGINE_init(loaded) == 1 ? loaded : nullptr;
    }();
    return engine;
}

/// The user has no usable password here: the broker takes its name from the certificate.
client_options options_for_key(const std::string& label, std::atomic<int>& call_count) {
    REQUIRE(pkcs11_engine() != nullptr);
    auto options = client_options::from_uri(required_variable("AMQP_URL"));
    options.request_wait = patience;
    options.connect.protocol.mechanisms = {"EXTERNAL"};
    auto& tls = options.connect.tls;
    tls.certificate_file = required_variable("TASKWIRE_CERTIFICATES_DIR") + "/client.pem";
    tls.configure_context = [&call_count, uri = "pkcs11:token=taskwire;object=" + label +
                                                ";type=private;pin-value=1234"](SSL_CTX* context) {
        ++call_count;
        const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key{
            ENGINE_load_private_key(pkcs11_engine(), uri.c_str(), nullptr, nullptr), EVP_PKEY_free};
        return key && SSL_CTX_use_PrivateKey(context, key.get()) == 1;
    };
    return options;
}

TEST_CASE_TEMPLATE("a client logs in with a key in SoftHSM, and again after a loss", Api, asio_api,
                   blocking_api, loop_api) {
    std::atomic<int> call_count = 0;
    Api program{options_for_key("client", call_count)};
    const std::string first_name{program.request(spec::queue::declare{.exclusive = true})->queue};
    CHECK(call_count == 1);

    REQUIRE(std::system(R"("$TASKWIRE_SCENARIO_BROKER_SH" ctl "$TASKWIRE_BROKER_DIR" )"
                        "close_all_user_connections taskwire-client test") == 0);
    const spec::queue::declare check{.queue = first_name, .passive = true};
    const auto deadline = std::chrono::steady_clock::now() + patience;
    std::string name = first_name;
    while (name == first_name) { // the loss can interrupt a request
        REQUIRE(std::chrono::steady_clock::now() < deadline);
        std::ignore = error_in([&] { name = program.request(check)->queue; });
    }
    CHECK(call_count == 2);
    program.close();
}

TEST_CASE("a key that the token lacks ends the client with OpenSSL's reason") {
    std::atomic<int> call_count = 0;
    const auto fault =
        thrown_by([&] { return blocking::client{options_for_key("missing", call_count)}; });
    CHECK(fault.code() == errc::tls_options_refused);
    CHECK_MESSAGE(says(fault, "configure_context has failed: "), std::string{fault.what()});
    CHECK(call_count == 1);
}

} // namespace
} // namespace taskwire::test
