#include <queues/management/api_url.hpp>

#include <common/cli/usage_error.hpp>

#include <doctest/doctest.h>

namespace {

using taskwire::tools::management::api_address;

api_address address_of(const std::string& url, const char* broker = "amqp://me:secret@mq") {
    const auto options = taskwire::connect_options::from_uri(broker);
    return taskwire::tools::management::resolve_api(url, options).value_or(api_address{});
}

std::string refusal_of(const std::string& url, const char* broker = "amqps://me:secret@mq") {
    try {
        address_of(url, broker);
    } catch (const taskwire::tools::usage_error& fault) {
        return fault.what();
    }
    return {};
}

} // namespace

TEST_CASE("--api-url takes the forms that people copy") {
    for (const std::string end : {"", "/", "/api", "/api/", "/#/queues", "\n"})
        CHECK(address_of("http://mq:15672" + end).url() == "http://mq:15672");
    CHECK(address_of("https://you:pw@[::1]/rabbit/api/").url() == "https://[::1]:443/rabbit");
}

TEST_CASE("the API gets the broker's login unless its URL has one") {
    CHECK(address_of("http://mq").connection.protocol.credentials.password == "secret");
    CHECK(address_of("http://me@mq").connection.protocol.credentials.password == "secret");
    CHECK(address_of("http://you:a%2fb@mq").connection.protocol.credentials.password == "a/b");
    CHECK(refusal_of("https://you@mq") != "");
    CHECK(refusal_of("https://mq", "amqps://mq?auth_mechanism=external") != "");
}

TEST_CASE("the password of an amqps URL does not leave the machine unencrypted") {
    for (const std::string host :
         {"mq", "me@mq", "192.0.2.1", "127.0.0.1.example", "localhost.example"})
        CHECK(refusal_of("http://" + host).find("unencrypted") != std::string::npos);
    for (const std::string host : {"localhost", "127.0.0.2", "[::1]", "you:pw@mq"})
        CHECK(refusal_of("http://" + host) == "");
}

TEST_CASE("the broker's server name is verified only on the broker's host") {
    const char* const broker = "amqps://mq?server_name_indication=alias";
    CHECK(address_of("https://mq", broker).connection.tls.server_name == "alias");
    CHECK(address_of("https://ui", broker).connection.tls.server_name == "");
}

TEST_CASE("a bad --api-url is refused without its password") {
    for (const std::string url :
         {"me:secret@mq", "amqp://me:secret@mq", "https://", "https://me:secret",
          "https://me:1/secret@mq", "https://me:1#secret@mq", "https://me:a@secret@mq",
          "https://mq/a b", "https://m%0aq", "https://mq?password=secret",
          "http://localhost?cacertfile=ca"}) {
        CAPTURE(url);
        CHECK(refusal_of(url).starts_with("--api-url: "));
        CHECK(refusal_of(url).find("secret") == std::string::npos);
    }
}
