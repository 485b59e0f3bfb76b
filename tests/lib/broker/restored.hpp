#pragma once

#include <doctest/doctest.h>

#include <atomic>
#include <string>
#include <string_view>
#include <variant>

#include <taskwire/client.hpp>

#include "broker.hpp"
#include "recovering.hpp"

namespace taskwire::test {

inline client_options hasty() {
    client_options options;
    options.recovery.pause_first = 100ms;
    options.recovery.pause_max = 500ms;
    return options;
}

/// The first pause is long enough for anything; `reconnect_now` ends it.
inline client_options slow() {
    client_options options;
    options.recovery.pause_first = 30s;
    options.seed = 1234567; // draws a first pause of 16 s
    return options;
}

/// A client of a real broker, and its events.
class restored {
  public:
    explicit restored(const connect_options& where, client_options options = hasty()) {
        options.connect = where;
        options.on_event = [this](const any_client_event& event) {
            const auto* pause = std::get_if<client_event::waiting>(&event);
            pauses_for_requests += pause != nullptr && pause->why.method != method_id{} ? 1 : 0;
            seen.add(event);
        };
        near = take(client::open(runner.executor(), options, use_future));
    }

    template <class Method>
    void request(const Method& method) {
        take(near.request(method, use_future));
    }
    void confirm(std::string_view queue, std::string body) {
        const auto to = take(near.open_publisher({}, use_future));
        CHECK(take(to.publish({.routing_key = queue, .mandatory = false}, {}, std::move(body),
                              use_future))
                  .confirmed());
    }
    /// RabbitMQ closes the connection of whoever sets this flag.
    void lose() {
        const auto on = take(near.open_channel(use_future));
        take(on.publish({.routing_key = "q", .immediate = true}, {}, "x", use_future));
        seen.lost();
    }

    /// Pauses after a connection that the broker has closed for a request.
    std::atomic<int> pauses_for_requests = 0;
    seen_events seen;
    client_thread runner;
    client near;
};

} // namespace taskwire::test
