#include <algorithm>
#include <functional>
#include <string>

#include <doctest/doctest.h>
#include <taskwire/blocking.hpp>
#include <taskwire/testing.hpp>

// The code under test: it publishes an invoice for each order.
void bill_orders(const taskwire::client_options& options, const std::function<bool()>& is_done) {
    const taskwire::blocking::client client{options};
    const auto invoices = client.open_publisher();
    const auto orders = client.open_consumer("orders");
    while (!is_done()) {
        const auto order = orders.next_within(std::chrono::milliseconds{1});
        if (!order)
            continue;
        const auto invoice = "invoice for " + std::string{order->body()};
        const auto outcome = invoices.publish({.routing_key = "invoices"}, {}, invoice);
        if (outcome.confirmed())
            orders.ack(*order);
        else
            orders.nack(*order, true); // without a pause; blocking_retries.cpp has one
    }
}

TEST_CASE("an order is billed again if the broker nacks its invoice") {
    taskwire::testing::broker broker;
    broker.fill("orders", {"tea"});
    broker.declare_queue("invoices");
    broker.nack_next();

    bill_orders(broker.options(), [&] { return broker.is_drained("orders"); });

    CHECK(broker.bodies("invoices") == std::vector<std::string>{"invoice for tea"});
}

TEST_CASE("every order is billed, wherever the connection is lost") {
    const auto result = taskwire::testing::sweep([](taskwire::testing::broker& broker) {
        broker.fill("orders", {"tea", "milk"});
        broker.declare_queue("invoices");

        const auto is_done = [&] { return broker.is_drained("orders"); };
        broker.supervise([&] { bill_orders(broker.options(), is_done); });

        const auto invoices = broker.bodies("invoices"); // duplicates are allowed
        return std::ranges::contains(invoices, std::string{"invoice for tea"}) &&
               std::ranges::contains(invoices, std::string{"invoice for milk"});
    });
    CHECK(result);
}
