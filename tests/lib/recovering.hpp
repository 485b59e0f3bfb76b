#pragma once

#include <taskwire/client.hpp>

#include "client.hpp"
#include "seen_events.hpp"

namespace taskwire::test {

/// For a test in which a request times out.
inline client_options with_short_request_timeout(client_options options = {}) {
    options.connect.protocol.request_timeout = 2s;
    return options;
}

/// For a test in which a close gives up.
inline client_options without_flush(client_options options = {}) {
    options.connect.flush_timeout = 0ms;
    return options;
}

/// A client that connects again and again to a server which the test plays.
/// *Lifetimes*: as for `connected`.
class recovering {
  public:
    explicit recovering(client_options options = {}, std::vector<endpoint> others = {},
                        const tune& offer = {})
        : offer_(offer) {
        const auto request_timeout = options.connect.protocol.request_timeout;
        const auto flush_timeout = options.connect.flush_timeout;
        options.connect = options_for(listener.port());
        options.connect.flush_timeout = flush_timeout;
        options.connect.protocol.request_timeout = request_timeout;
        for (auto& each : others)
            options.connect.endpoints.push_back(std::move(each));
        // Tests lose connections right after they were opened.
        options.recovery.stable_after = 0ms;
        options.on_event = [this, also = options.on_event](const any_client_event& event) {
            if (also)
                also(event);
            seen.add(event);
        };
        auto opening = client::open(runner.executor(), options, use_future);
        reconnect();
        near = take(std::move(opening));
    }

    /// Sends a request of the client and answers it; all of them use one channel.
    template <class Method, class Reply>
    void request(const Method& method, const Reply& reply) {
        auto asking = near.request(method, use_future);
        if (!std::exchange(has_request_channel_, true))
            far.open_channel();
        far.expect<Method>();
        far.send(1, reply);
        take(std::move(asking));
    }

    consumer consume(const std::string& queue, std::uint16_t channel = 1) {
        auto opening = near.open_consumer(queue, {}, use_future);
        accept_consumer(channel);
        return take(std::move(opening));
    }

    /// Returns the queue that is consumed.
    std::string accept_consumer(std::uint16_t channel = 1) {
        far.open_channel();
        return start_consumer(channel);
    }
    std::string start_consumer(std::uint16_t channel) {
        far.expect<spec::basic::qos>();
        far.send(channel, spec::basic::qos_ok{});
        const auto consume = far.expect<spec::basic::consume>();
        far.send(channel, spec::basic::consume_ok{"ctag"});
        return std::string{consume->queue};
    }

    publisher open_publisher(const publisher_options& options = {}) {
        auto opening = near.open_publisher(options, use_future);
        accept_publisher();
        return take(std::move(opening));
    }

    void accept_publisher() { confirm_publisher(far.open_channel()); }
    void confirm_publisher(std::uint16_t channel) {
        far.expect<spec::confirm::select>();
        far.send(channel, spec::confirm::select_ok{});
    }

    static std::future<publish_outcome> publish(const publisher& to, const std::string& body) {
        const std::string id = "id of " + body;
        return to.publish({.routing_key = "q"}, {.message_id = id}, body, use_future);
    }

    void deliver(std::uint64_t tag, std::string_view body, bool redelivered = false) {
        far.send_message(1, spec::basic::deliver{"ctag", tag, redelivered, "", "jobs"}, {}, body);
    }

    void lose() {
        far.hang_up();
        seen.lost();
    }
    void reconnect() {
        far = listener.accept();
        far.open(offer_);
    }
    void lose_and_reconnect() {
        lose();
        reconnect();
    }

    seen_events seen;
    client_thread runner;
    server listener;
    peer far;
    client near;

  private:
    tune offer_;
    bool has_request_channel_ = false;
};

} // namespace taskwire::test
