#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <taskwire/loop_client.hpp>

#include "../blocking/played.hpp"

namespace taskwire::test {

using trace_lines = std::vector<std::string>;

/// A `loop_client` and the server at its other end. The test's thread plays both the server and
/// the loop, so the loop is stalled unless the test runs it.
class scripted_loop {
  public:
    /// Many tests end with a message that the server has not confirmed.
    scripted_loop() { options.connect.flush_timeout = 500ms; }
    ~scripted_loop() {
        broker.hang_up();
        client.reset();
    }

    /// A callback that traces "LABEL", or "LABEL CODE" for a failure.
    auto tracer(const std::string& label) {
        return [this, label](const failure& fault, auto&&...) {
            trace.push_back(label + name_of_code(fault.code));
        };
    }

    void start() {
        loop.on_error = tracer("error");
        loop.on_closed = tracer("closed");
        loop.on_wake = [this] {
            const std::lock_guard locked{mutex_};
            is_woken_ = true;
            woken_.notify_all();
        };
        client = std::make_unique<loop_client>(options, loop);
    }
    void accept(const tune& offer = {}) {
        broker = listener.accept();
        broker.open(offer);
    }
    void connect() {
        start();
        accept();
    }

    void await_wake() {
        std::unique_lock locked{mutex_};
        REQUIRE(woken_.wait_for(locked, 20s, [this] { return is_woken_; }));
        is_woken_ = false;
    }
    template <class Condition>
    void run_until(Condition is_met) {
        while (!is_met()) {
            await_wake();
            client->dispatch();
        }
    }
    /// Runs the loop until it has traced that many lines, compares them, and forgets them.
    void expect_trace(const trace_lines& expected) {
        run_until([&] { return trace.size() >= expected.size(); });
        CHECK(joined(std::exchange(trace, {})) == joined(expected));
    }

    void publish(const std::string& body) {
        client->publish({.routing_key = "q"}, {}, body, [this](const publish_outcome& outcome) {
            trace.push_back(to_string(outcome.status()) + name_of_code(outcome.code()));
        });
    }
    /// Starts a consumer that traces bodies and keeps the deliveries.
    loop_client::consumer_id consume(const consumer_options& consuming = {.prefetch_count = 9}) {
        const auto keep = [this](delivery message) {
            trace.emplace_back(message.body());
            deliveries.push_back(std::move(message));
        };
        return client->consume("q", consuming, keep, tracer("ended"));
    }

    void accept_publisher() { played::accept_publisher(broker); }
    void accept_consumer() {
        consumer_channel = broker.open_channel();
        answer<basic::qos>(basic::qos_ok{});
        answer<basic::consume>(basic::consume_ok{"c"});
    }
    template <class Method, class Reply>
    void answer(const Reply& reply) {
        broker.send(broker.expect<Method>().channel, reply);
    }
    /// Sends deliveries in one write. Each has its tag as its body.
    void deliver(std::uint64_t first_tag, std::uint64_t last_tag) {
        std::string bytes;
        for (auto tag = first_tag; tag <= last_tag; ++tag)
            bytes += to_bytes(consumer_channel, basic::deliver{"c", tag, false, "", "q"}) +
                     to_bytes(consumer_channel, {}, std::to_string(tag));
        broker.send_bytes(bytes);
    }

    server listener;
    peer broker;
    client_options options = options_at(listener.port());
    loop_options loop;
    std::unique_ptr<loop_client> client;
    std::uint16_t consumer_channel = 0;
    trace_lines trace;
    std::vector<delivery> deliveries;

  private:
    static std::string name_of_code(std::error_code code) {
        if (code.category() == taskwire_category())
            return " " + std::string{to_string(static_cast<errc>(code.value()))};
        return code ? " " + std::to_string(code.value()) : "";
    }
    static std::string joined(const trace_lines& lines) {
        std::string text;
        for (const auto& line : lines)
            text += line + "; ";
        return text;
    }

    std::mutex mutex_;
    std::condition_variable woken_;
    bool is_woken_ = false;
};

} // namespace taskwire::test
