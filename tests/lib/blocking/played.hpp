#pragma once

#include "server.hpp"
#include "support.hpp"

#if defined(_WIN32) // its headers define and use these macros, so they must be read first
#include <taskwire/dial.hpp>
#undef near
#undef far
#endif

namespace taskwire::test {

namespace basic = spec::basic;

/// With this the client's own thread does nothing: callers must do all.
inline constexpr blocking::timing no_deputy{.linger = 1h};

inline client_options options_at(std::uint16_t port, client_options options = {}) {
    options.connect.endpoints = {{"127.0.0.1", port, false}};
    options.connect.protocol.close_timeout = 1ms; // most tests do not answer the close
    options.recovery.stable_after = 0ms;
    return options;
}

inline client_options flushing_for(std::chrono::milliseconds timeout) {
    client_options options;
    options.connect.flush_timeout = timeout;
    return options;
}

/// Reads up to the client's channel.close, or else to the end of the connection.
inline bool has_closed_a_channel(peer& broker) {
    while (const auto frame = broker.next_frame())
        if (frame->method == spec::channel::close::id)
            return true;
    return false;
}

/// A blocking client, and the server at its other end that a test plays.
struct played {
    explicit played(const blocking::timing& times = {}, const client_options& options = {}) {
        auto opening =
            aside([&] { return blocking::client{options_at(listener.port(), options), times}; });
        accept();
        near = opening.get();
    }
    ~played() {
        try {
            if (near)
                near->close();
        } catch (const error& fault) { // the server does not read the last acknowledgements
            CHECK(fault.code() == errc::close_timed_out);
        }
    }
    void accept() {
        far = listener.accept();
        far.open();
    }
    blocking::publisher open_publisher(const publisher_options& options = {}) {
        auto opening = aside([&] { return near->open_publisher(options); });
        accept_publisher(far);
        return opening.get();
    }
    static void accept_publisher(peer& from) {
        const auto channel = from.open_channel();
        from.expect<spec::confirm::select>();
        from.send(channel, spec::confirm::select_ok{});
    }
    blocking::consumer open_consumer() {
        auto opening = aside([&] { return near->open_consumer("q", {.prefetch_count = 9}); });
        accept_consumer();
        return opening.get();
    }
    void accept_consumer() { accept_consumer(far); }
    static void accept_consumer(peer& broker) {
        const auto channel = broker.open_channel();
        broker.expect<basic::qos>();
        broker.send(channel, basic::qos_ok{});
        broker.expect<basic::consume>();
        broker.send(channel, basic::consume_ok{"c"});
    }
    void deliver(std::uint64_t tag, std::string_view body) {
        far.send_message(1, basic::deliver{"c", tag, false, "", "q"}, {}, body);
    }

    server listener;
    peer far;
    std::optional<blocking::client> near;
};

} // namespace taskwire::test
