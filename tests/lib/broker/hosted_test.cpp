#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <thread>
#include <vector>

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "restored.hpp"

/// A broker as a provider runs it: with a low limit on the message size, and with OAuth.
namespace taskwire::test::hosted {
namespace {

using clock = std::chrono::system_clock;
constexpr std::string_view signing_key = "a-key-that-is-made-up-for-this-test";

const unsigned char* bytes_of(std::string_view text) {
    return reinterpret_cast<const unsigned char*>(text.data());
}

std::string base64url(std::string_view bytes) {
    std::vector<unsigned char> encoded(2 * bytes.size() + 4);
    const int size =
        EVP_EncodeBlock(encoded.data(), bytes_of(bytes), static_cast<int>(bytes.size()));
    std::string text(encoded.begin(), encoded.begin() + size);
    std::erase(text, '=');
    std::ranges::replace(text, '+', '-');
    std::ranges::replace(text, '/', '_');
    return text;
}

std::string token_until(clock::time_point expiry) {
    const std::string text =
        base64url(R"({"alg":"HS256","kid":"k"})") + "." +
        base64url(R"({"sub":"app","aud":["rabbitmq"],"scope":["rabbitmq.write:*/*"],"exp":)" +
                  std::to_string(clock::to_time_t(expiry)) + "}");
    std::array<unsigned char, 32> signature{};
    HMAC(EVP_sha256(), signing_key.data(), signing_key.size(), bytes_of(text), text.size(),
         signature.data(), nullptr);
    return text + "." + base64url(std::string(signature.begin(), signature.end()));
}

void enable_oauth(const private_broker& node) {
    node.control(R"(eval 'App = rabbitmq_auth_backend_oauth2,
        {ok, _} = application:ensure_all_started(App),
        application:set_env(rabbit, auth_backends, [rabbit_auth_backend_oauth2]),
        application:set_env(App, resource_server_id, <<"rabbitmq">>),
        Key = #{<<"alg">> => <<"HS256">>, <<"kty">> => <<"oct">>, <<"k">> => <<")" +
                 base64url(signing_key) + R"(">>},
        application:set_env(App, key_config, [{signing_keys, #{<<"k">> => {map, Key}}}]).')");
}

void check_oversized(on_broker& broker, const publisher& sender) {
    const auto queue = broker.new_queue();
    std::vector<std::future<publish_outcome>> outcomes(300);
    const auto is_large = [](std::size_t index) { return index % 100 == 50; };
    for (std::size_t i = 0; i < outcomes.size(); ++i)
        outcomes[i] =
            sender.publish({.routing_key = queue}, {.delivery_mode = delivery_mode::persistent},
                           std::string(is_large(i) ? 12'346 : 40 * i, 'x'), use_future);
    using kind = publish_outcome::kind;
    for (std::size_t i = 0; i < outcomes.size(); ++i)
        CHECK(take(std::move(outcomes[i])).what() ==
              (is_large(i) ? kind::refused : kind::confirmed));
    CHECK(broker.count(queue) == 297);
}

connect_options with_tokens(connect_options options, bool tells_expiry) {
    options.credentials_provider = [tells_expiry](proto::credentials& login) {
        const auto expiry = std::chrono::ceil<std::chrono::seconds>(clock::now()) + 5s;
        login.password = token_until(expiry);
        if (tells_expiry)
            login.expires_at = expiry;
        return std::error_code{};
    };
    return options;
}

/// A channel caches its permissions, so each check takes a new one.
bool may_publish(const client& token_client) {
    const auto sender = take(token_client.open_publisher({}, use_future));
    return take(sender.publish({.mandatory = false}, {}, "", use_future)).confirmed();
}

void check_tokens(const connect_options& options) {
    restored informed{with_tokens(options, true)};
    restored uninformed{with_tokens(options, false)};
    for (const auto end = clock::now() + 8s; clock::now() < end; std::this_thread::sleep_for(200ms))
        CHECK(may_publish(informed.near));
    CHECK(informed.seen.is_empty());
    CHECK((may_publish(uninformed.near) || may_publish(uninformed.near) ||
           may_publish(uninformed.near)));
}

TEST_SUITE("hosted") {
    TEST_CASE("an oversized message costs only itself, and tokens are renewed") {
        const private_broker node{"TASKWIRE_BROKER_CONF='max_message_size = 12345'"};
        {
            on_broker plain{node.options()};
            check_oversized(plain, plain.open_publisher());
            const restored recovering{node.options()};
            check_oversized(plain, take(recovering.near.open_publisher(
                                       {.on_loss = on_loss::publish_again}, use_future)));
        }
        enable_oauth(node);
        check_tokens(node.options());
    }
}

} // namespace
} // namespace taskwire::test::hosted
