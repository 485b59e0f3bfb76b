#include "ledger.hpp"

/// What a health check can ask. An alarm would disturb the other tests of a shared RabbitMQ.
namespace taskwire::test {
namespace {

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("a client says whether it is connected, and whether it is blocked", Api,
                       asio_api, blocking_api, loop_api) {
        testing::broker broker{patience};
        Api program{broker.options()};
        const auto await_status = [&](bool is_connected, bool is_blocked) {
            broker.wait_until([&] {
                return program.is_connected() == is_connected && program.is_blocked() == is_blocked;
            });
        };
        await_status(true, false);
        broker.block();
        program.publish_and_forget();
        await_status(true, true);
        broker.unblock();
        await_status(true, false);

        broker.block();
        program.publish_and_forget();
        await_status(true, true);
        broker.stop();
        await_status(false, false);
        broker.unblock();
        broker.start();
        await_status(true, false);
        program.close();
        CHECK_FALSE(program.is_connected());
    }
}

} // namespace
} // namespace taskwire::test
