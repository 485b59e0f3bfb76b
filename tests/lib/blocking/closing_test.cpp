#include "played.hpp"

namespace taskwire::test {

TEST_SUITE_BEGIN("scripted");

TEST_CASE("the last handle ends the wait for a commit within call_timeout") {
    server listener;
    auto options = options_at(listener.port());
    options.connect.protocol.close_timeout = 1h;
    constexpr std::uint16_t burst_size = 40;
    auto program = aside([&] {
        const blocking::client client{options, {.call_timeout = 950ms}};
        const auto consumer = client.open_consumer("q", {.prefetch_count = burst_size}, 20s);
        std::vector<delivery> deliveries(burst_size);
        for (auto& message : deliveries)
            message = consumer.next().value();
        consumer.cancel(20s);
        for (const auto& message : deliveries)
            consumer.reject(message, false);
    });
    auto broker = listener.accept();
    broker.open();
    const auto channel = broker.open_channel();
    broker.send(broker.expect<basic::qos>().channel, basic::qos_ok{});
    broker.send(broker.expect<basic::consume>().channel, basic::consume_ok{"c"});
    for (std::uint64_t tag = 1; tag <= burst_size; ++tag)
        broker.send_message(channel, basic::deliver{"c", tag, false, "", "q"}, {}, "body");
    broker.send(broker.expect<basic::cancel>().channel, basic::cancel_ok{"c"});
    program.get();
    CHECK(has_closed_a_channel(broker));
}

TEST_SUITE_END();

} // namespace taskwire::test
