#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>

#include "measure.h"

namespace taskwire::bench {

/// What a client program of this folder is asked to do:
///
///     PROGRAM MODE PORT COUNT [BODY [WINDOW [CHANNELS [ACK_DELAY_MS [CA_FILE [HANDLER_US]]]]]]
///
/// The window is the number of unconfirmed messages, or the prefetch; channels share it evenly.
/// With a CA file the client uses TLS. HANDLER_US is the time that a consumer spends on a delivery.
/// An empty word stands for the default. MODE can have two suffixes, in this order. With "+plain",
/// messages are not mandatory, and no copy is kept. "+observer" adds an empty observer.
struct workload {
    std::string_view mode;
    std::uint16_t port = 0;
    std::size_t count = 0;  ///< messages
    std::size_t body = 256; ///< bytes
    std::size_t window = 0; ///< messages
    std::uint16_t channels = 1;
    std::optional<std::chrono::milliseconds> ack_delay;
    std::string ca_file;
    std::chrono::microseconds handler_time{0};
    bool is_plain = false;
    bool has_observer = false;

    std::string uri() const {
        const auto address = "://127.0.0.1:" + std::to_string(port);
        return ca_file.empty() ? "amqp" + address : "amqps" + address + "?cacertfile=" + ca_file;
    }

    void handle_delivery() const {
        if (handler_time.count() != 0)
            measure_compute(std::chrono::duration<double>{handler_time}.count());
    }

    bool has_no_ack() const { return mode == "consume-no-ack"; }
    std::size_t window_of_channel() const { return std::max<std::size_t>(window / channels, 1); }

    /// The window in bytes of bodies, for clients that have one: their memory follows it. At least
    /// a few bodies of any size fit.
    std::size_t window_bytes() const { return std::max(std::size_t{2} << 20U, 8 * body); }

    /// Messages that fit into both windows.
    std::size_t places() const {
        return std::min(window_bytes() / std::max<std::size_t>(body, 1), window);
    }

    static workload from(int count, char** words) {
        if (count < 4) {
            std::fprintf(stderr, "usage: %s MODE PORT COUNT ...; see workload.hpp\n", words[0]);
            std::exit(2);
        }
        const auto number = [&](int at, unsigned long other) {
            return at < count ? std::strtoul(words[at], nullptr, 10) : other;
        };
        workload result;
        result.mode = words[1];
        const auto take_suffix = [&](std::string_view suffix) {
            const bool has_suffix = result.mode.ends_with(suffix);
            result.mode.remove_suffix(has_suffix ? suffix.size() : 0);
            return has_suffix;
        };
        result.has_observer = take_suffix("+observer");
        result.is_plain = take_suffix("+plain");
        result.port = static_cast<std::uint16_t>(number(2, 0));
        result.count = number(3, 0);
        result.body = number(4, 256);
        result.window = number(5, result.mode.starts_with("consume") ? 256 : 1024);
        result.channels = static_cast<std::uint16_t>(std::max(number(6, 1), 1UL));
        if (count > 7 && *words[7] != '\0')
            result.ack_delay = std::chrono::milliseconds{number(7, 0)};
        result.ca_file = count > 8 ? words[8] : "";
        result.handler_time =
            std::chrono::microseconds{number(9, result.mode == "consume-busy" ? 1000 : 0)};
        return result;
    }
};

} // namespace taskwire::bench
