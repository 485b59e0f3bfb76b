#pragma once

#include <commands/worker/intake/in_flight.hpp>

#include <taskwire/consumer_options.hpp>

#include <asio/awaitable.hpp>

#include <functional>

namespace taskwire::tools::worker {

/// Where consumers and fetchers put their deliveries.
struct delivery_sink {
    std::function<void(const scheduling::origin&, delivery_source, delivery&&)> put;
    /// True while the deliveries in the worker use too much memory.
    std::function<bool()> is_full;
    /// Waits until the sink has space, but only for as long as the broker tolerates a stalled
    /// reader.
    std::function<asio::awaitable<void>()> await_space;
    /// The consumer options that apply backpressure to the broker while the sink is full.
    consumer_options options = {};
};

} // namespace taskwire::tools::worker
