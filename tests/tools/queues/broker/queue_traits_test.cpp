#include <queues/broker/queue_traits.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools {

namespace {

std::optional<queue_difference> difference_in(const std::string& name, const std::string& values) {
    return parse_difference("PRECONDITION_FAILED - inequivalent arg '" + name +
                            "' for queue 'it's' in vhost '/': " + values);
}

} // namespace

TEST_CASE("a refused declaration tells one property of the queue") {
    CHECK(difference_in("auto_delete", "received 'false' but current is 'true'") ==
          queue_difference{"auto_delete", "true"});
    CHECK(difference_in("x-expires",
                        "received none but current is the value '500' of type 'signedint'") ==
          queue_difference{"x-expires", "500"});
    CHECK(difference_in("x-dead-letter-exchange",
                        "received the value '' of type 'longstr' but current is none") ==
          queue_difference{"x-dead-letter-exchange"});
    CHECK(difference_in("x-dead-letter-exchange", "received 'a' but current is ''") ==
          queue_difference{"x-dead-letter-exchange", ""});
}

TEST_CASE("a refusal that is cut short tells only which property differs") {
    const queue_difference cut{.name = "x-expires", .is_cut = true};
    CHECK(difference_in("x-expires", "received none but current is the value '5...") == cut);
    CHECK(difference_in("x-expires", "received none but current is '") == cut);
    CHECK(difference_in("x-expires", "received no...") == cut);
    CHECK_FALSE(parse_difference("ACCESS_REFUSED - configure access to queue 'q' refused"));
}

} // namespace taskwire::tools
