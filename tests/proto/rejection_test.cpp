#include <taskwire/proto/rejection.hpp>

#include "publish_window.hpp"

namespace taskwire::test {
namespace {

proto::close_reason rejection() {
    return blamed(reply_code::precondition_failed, "PRECONDITION_FAILED - invalid message");
}

bool names(const proto::close_reason& why, const spec::basic::publish& method,
           const spec::basic::properties& properties = {}) {
    return proto::rejected_names{why}.match({method, properties});
}

proto::close_reason forbidden(const std::string& text) {
    return blamed(reply_code::access_refused, "ACCESS_REFUSED - " + text);
}

} // namespace

TEST_CASE("after a rejection, the messages in flight go again one at a time until the culprit") {
    auto options = again();
    options.republish_max = 0;
    publishing with{options};
    for (const char* each : {"good", "bad", "last"})
        with.publish(each);
    CHECK(with.sent().size() == 3);
    with.lose_channel(rejection());
    CHECK(with.ended().empty());
    with.open();
    with.publish("new");
    with.publish("newer");
    CHECK(with.sent() == words{"good"});
    with.settle(1, 1);
    CHECK(with.window.may_be_duplicated(0));
    CHECK(with.sent() == words{"bad"});
    with.lose_channel(rejection());
    CHECK(with.ended() == words{"good confirmed", "bad refused"});
    with.open();
    CHECK(with.sent() == words{"last", "new", "newer"});
}

TEST_CASE("without publish_again, a rejection leaves all messages in flight unknown") {
    publishing with;
    with.publish("1");
    with.publish("2");
    with.lose_channel(rejection());
    CHECK(with.ended() == words{"1 unknown", "2 unknown"});
}

TEST_CASE("the messages that a rejection names are refused together, and later ones are tried") {
    auto options = again();
    options.unconfirmed_count_max = 4;
    publishing with{options};
    for (const char* each : {"0", "1", "bad 2", "bad 3", "4", "bad 5"})
        with.publish(each);
    CHECK(with.sent().size() == 4);
    with.window.on_lost(rejection(), /*is_connection_lost=*/false, with.now,
                        [&](proto::ticket which) { return with.names[which].starts_with("bad"); });
    CHECK(with.ended() == words{"bad 2 refused", "bad 3 refused", "bad 5 refused"});
    with.open();
    with.publish("bad 6");
    CHECK(with.sent() == words{"0", "1"}); // they have arrived, and must not lose another confirm
    with.settle(1, 1);
    CHECK(with.sent().empty());
    with.settle(2, 2);
    CHECK(with.sent() == words{"4", "bad 6"});
}

TEST_CASE("a rejection names an exchange, a topic key, a user_id or an expiration") {
    const auto missing = blamed(reply_code::not_found, "NOT_FOUND - no exchange 'e' in vhost '/'");
    for (const auto& why :
         {missing, forbidden("cannot publish to internal exchange 'e' in vhost '/'"),
          forbidden("access to exchange 'e' in vhost '/' refused for user 'u'")}) {
        CHECK(names(why, {.exchange = "e"}));
        CHECK_FALSE(names(why, {.exchange = "e2", .routing_key = "e"}));
    }
    CHECK(names(forbidden("write access to exchange 'amq.default' in vhost '/' refused"), {}));

    const auto topic =
        forbidden("write access to topic 'it's' in exchange 'e' in vhost '/' refused");
    CHECK(names(topic, {.exchange = "e", .routing_key = "it's"}));
    CHECK_FALSE(names(topic, {.exchange = "e", .routing_key = "it"}));
    CHECK_FALSE(names(topic, {.exchange = "f", .routing_key = "it's"}));

    const auto user =
        blamed(reply_code::precondition_failed,
               "PRECONDITION_FAILED - user_id property set to '' but authenticated user was 'ann'");
    CHECK(names(user, {}, {.user_id = ""}));
    CHECK_FALSE(names(user, {}, {.user_id = "ann"}));
    CHECK_FALSE(names(user, {}));

    const auto expiration =
        blamed(reply_code::precondition_failed,
               "PRECONDITION_FAILED - invalid expiration '-1': {value_negative,-1}");
    CHECK(names(expiration, {}, {.expiration = "-1"}));
    CHECK_FALSE(names(expiration, {}, {.expiration = "1"}));
}

TEST_CASE("a rejection whose text is cut or ambiguous names nothing") {
    for (const char* text :
         {"access to exchange 'e' in vhost 'v' in vhost '/' refused for user 'u'",
          "access to exchange 'e' in vhost 'a long na...",
          "access to exchange 'e' in vhost '/' refused for user 'u', backend b returned an error",
          "access to topic 'k' in exchange 'e' in exchange 'f' in vhost '/' refused for user 'u'",
          "access to topic 'access to exchange 'e' in vhost '/' refused for user 'u'"})
        CHECK_FALSE(names(forbidden(text), {.exchange = "e", .routing_key = "k"}));
}

} // namespace taskwire::test
