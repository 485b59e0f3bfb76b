#include "played.hpp"

/// How a blocking server confirms its replies, and what happens to the request if one fails.
namespace taskwire::test {

TEST_SUITE_BEGIN("scripted");

TEST_CASE("a request whose reply is not confirmed in time goes back to its queue") {
    played pair;
    const auto requests = pair.open_consumer();
    pair.far.send_message(1, basic::deliver{"c", 1, false, "", "q"},
                          {.correlation_id = "7", .reply_to = "answers"}, "");
    const auto request = requests.next().value();
    auto replying = aside([&] { return requests.reply(request, "late", {}, 500ms); });
    played::accept_publisher(pair.far);
    const auto reply = pair.far.expect_message();
    CHECK(reply.method->routing_key == "answers");
    CHECK(reply.properties().correlation_id == "7");
    CHECK(replying.get().status() == kind::unknown);
    CHECK(pair.far.expect<basic::reject>()->requeue);
    pair.far.send(reply.channel, basic::ack{1});
}

TEST_CASE("a forbidden reply throws, keeps its request, and costs no other reply") {
    played pair;
    const auto requests = pair.open_consumer();
    const auto start_reply = [&](std::uint64_t tag) {
        pair.far.send_message(1, basic::deliver{"c", tag, false, "", "q"}, {.reply_to = "a"}, "");
        auto outcome = aside([&] { return requests.reply(requests.next().value(), ""); });
        played::accept_publisher(pair.far);
        return std::pair{std::move(outcome), pair.far.expect_message().channel};
    };
    auto forbidden = start_reply(1);
    auto other = start_reply(2);
    pair.far.send(forbidden.second, spec::channel::close{403, "ACCESS_REFUSED", 60, 40});
    CHECK(thrown_by([&] { return forbidden.first.get(); }).code() == reply_code::access_refused);
    pair.far.expect<spec::channel::close_ok>();
    pair.far.expect<spec::channel::open>();
    CHECK(*pair.far.expect<basic::reject>().method == basic::reject{1, true});
    pair.far.send(other.second, basic::ack{1});
    CHECK(other.first.get().confirmed());
}

TEST_CASE("run waits for the confirm of a reply, unless that is a first direct reply") {
    played pair;
    const auto requests = pair.open_consumer();
    auto serving =
        aside([&] { requests.run([](const delivery&) { return std::string{"pong"}; }); });
    const auto request = [&](std::uint64_t tag, std::string_view address, bool is_redelivered) {
        pair.far.send_message(1, basic::deliver{"c", tag, is_redelivered, "", "q"},
                              {.reply_to = address}, "");
    };
    request(1, "amq.rabbitmq.reply-to.a", false);
    CHECK(pair.far.expect_message().channel == 1);
    CHECK(pair.far.expect<basic::ack>()->delivery_tag == 1);

    request(2, "answers", false);
    played::accept_publisher(pair.far);
    const auto confirming = pair.far.expect_message().channel;
    pair.far.send(confirming, basic::ack{1});
    CHECK(pair.far.expect<basic::ack>()->delivery_tag == 2);

    request(3, "amq.rabbitmq.reply-to.a", true);
    CHECK(pair.far.expect<basic::ack>()->delivery_tag == 3);
    CHECK(pair.far.expect_message().channel == confirming);
    pair.far.send(confirming, basic::ack{2});
    pair.near->request_stop();
    serving.get();
}

TEST_CASE("run warns of a reply that its queue has refused") {
    std::promise<std::string> warning;
    client_options options;
    options.connect.on_log = [&](log_level, std::string_view text, std::string_view) {
        if (text.starts_with("a reply"))
            warning.set_value(std::string{text});
    };
    played pair{{}, options};
    const auto requests = pair.open_consumer();
    auto serving =
        aside([&] { requests.run([](const delivery&) { return std::string{"pong"}; }); });
    pair.far.send_message(1, basic::deliver{"c", 1, false, "", "q"}, {.reply_to = "full"}, "");
    played::accept_publisher(pair.far);
    for (const std::uint64_t sequence : {1U, 2U}) // the reply, and the error for its caller
        pair.far.send(pair.far.expect_message().channel, basic::nack{sequence});
    pair.far.expect<basic::ack>();
    pair.near->request_stop();
    serving.get();
    auto line = warning.get_future();
    REQUIRE(line.wait_for(20s) == std::future_status::ready);
    CHECK(line.get().find("nacked") != std::string::npos);
}

TEST_SUITE_END();

} // namespace taskwire::test
