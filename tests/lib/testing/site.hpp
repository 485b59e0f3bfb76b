#pragma once

#include <cstdlib>
#include <random>
#include <string>
#include <vector>

#include <asio/thread_pool.hpp>
#include <asio/use_future.hpp>

#include <lib/blocking/support.hpp>
#include <taskwire/connection.hpp>
#include <taskwire/detail/broker/broker_version.hpp>
#include <taskwire/testing.hpp>

namespace taskwire::test {

using texts = std::vector<std::string>;

/// The test broker, or the RabbitMQ of TASKWIRE_BROKER_DIR if TASKWIRE_SCENARIO_BROKER_SH is set. A
/// scenario cannot tell which one it has.
class either_broker {
  public:
    client_options options() const {
        const char* const url = script_ != nullptr ? std::getenv("AMQP_URL") : nullptr;
        REQUIRE((script_ == nullptr) == (url == nullptr));
        auto result = url != nullptr ? client_options::from_uri(url) : double_.options();
        result.recovery.pause_max = 200ms;
        result.request_wait = 30s;
        return result;
    }

    bool is_at_least_4_3() const {
        asio::thread_pool pool{1};
        const auto link =
            connection::connect(pool.get_executor(), options().connect, asio::use_future).get();
        const auto version = detail::version_of(link.server_properties());
        link.close(asio::use_future).get();
        return version >= detail::broker_version{4, 3, 0};
    }

    /// RabbitMQ's time passes while the scenario waits for the effect.
    void let_pass(std::chrono::milliseconds time) { double_.advance_time(time); }

    void block() { inject(&testing::broker::block, "ctl", "set_vm_memory_high_watermark 0.00001"); }
    void unblock() { inject(&testing::broker::unblock, "ctl", "set_vm_memory_high_watermark 0.4"); }
    void restart() { inject(&testing::broker::restart, "restart", ""); }
    void drop_connections() {
        inject(&testing::broker::drop_connections, "ctl",
               "eval '[exit(Pid, kill) || Pid <- rabbit_networking:local_connections()].'");
    }

  private:
    void inject(void (testing::broker::*fault)(), const std::string& verb, const char* arguments) {
        if (script_ == nullptr)
            return (double_.*fault)();
        const auto command =
            R"("$TASKWIRE_SCENARIO_BROKER_SH" )" + verb + R"( "$TASKWIRE_BROKER_DIR" )" + arguments;
        REQUIRE(std::system(command.c_str()) == 0);
    }

    const char* script_ = std::getenv("TASKWIRE_SCENARIO_BROKER_SH");
    testing::broker double_;
};

inline delivery take(const blocking::consumer& consumer) {
    return consumer.next_within(30s).value();
}

/// Uses a feature that the test broker lacks, and ignores the client's error.
inline void use_missing_feature(const testing::broker& broker) {
    const auto publisher = blocking::client{broker.options()}.open_publisher();
    std::ignore = publisher.publish({}, {.headers = table{{"CC", array{"jobs"}}}}, "");
}

/// The fixture of a scenario: a broker, a client, and names that no other scenario has.
struct site {
    ~site() {
        for (const auto& queue : declared)
            CHECK_NOTHROW(client.request(spec::queue::delete_{.queue = queue}));
    }

    std::string new_name() const { return "scenario." + std::to_string(std::random_device{}()); }

    std::string new_queue(const table& arguments = {}) {
        declared.push_back(new_name());
        client.request(spec::queue::declare{
            .queue = declared.back(), .durable = true, .arguments = arguments});
        return declared.back();
    }

    std::string new_exchange(std::string_view type, const table& arguments = {}) const {
        auto name = new_name();
        client.request(spec::exchange::declare{.exchange = name,
                                               .type = type,
                                               .durable = true,
                                               .auto_delete = true,
                                               .arguments = arguments});
        return name;
    }

    void fill(std::string_view queue, const texts& bodies,
              const spec::basic::properties& properties = {}) const {
        for (const auto& body : bodies)
            REQUIRE(publisher.publish({.routing_key = queue}, properties, body).confirmed());
    }

    /// Removes the ready messages, and returns their bodies.
    texts drain(std::string_view queue) const {
        texts bodies;
        const spec::basic::get method{.queue = queue, .no_ack = true};
        for (auto next = client.request(method); !next.empty; next = client.request(method))
            bodies.emplace_back(next.message.body());
        return bodies;
    }

    /// The code with which the broker refuses a method.
    template <class Method>
    std::error_code refusal(const Method& method) const {
        return thrown_by([&] { return client.request(method); }).code();
    }

    /// RabbitMQ deletes some queues in the background, and sends no event for that.
    bool vanishes(std::string_view queue) const {
        const auto deadline = std::chrono::steady_clock::now() + 30s;
        while (std::chrono::steady_clock::now() < deadline) {
            const auto outcome =
                publisher.publish({.routing_key = queue, .mandatory = true}, {}, "");
            if (outcome.status() == kind::returned)
                return true;
        }
        return false;
    }

    either_broker broker;
    blocking::client client{broker.options()};
    blocking::publisher publisher = client.open_publisher();
    texts declared;
};

} // namespace taskwire::test
