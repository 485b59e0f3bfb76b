#include <queues/broker/policy.hpp>

#include <taskwire/detail/broker/broker_version.hpp>

#include <doctest/doctest.h>

using namespace taskwire::tools;
using taskwire::detail::facts_for;

TEST_CASE("a policy for all queues of a queue, to paste") {
    CHECK(safe_policy("mails", "/", facts_for({4, 2, 9})) ==
          "rabbitmqctl set_policy -p / --priority 100 --apply-to queues mails "
          "'^mails($|\\.(failed|retry|lease|reply|schedule|shared-))' "
          "'{\"overflow\":\"reject-publish\"}'");
    CHECK(safe_policy("a.b c", "it's", {}).find("-p 'it'\\''s'") != std::string::npos);
    CHECK(safe_policy("a.b c", "/", {}).find("'^a\\.b c($|") != std::string::npos);
}

TEST_CASE("from RabbitMQ 4.3 on, the same policy shortens the wait for a dead node's tasks") {
    CHECK(
        safe_policy("mails", "/", facts_for({4, 3, 0}))
            .ends_with(R"('{"consumer-disconnected-timeout":5000,"overflow":"reject-publish"}')"));
}
