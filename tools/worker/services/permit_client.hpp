#pragma once

#include <io/wake_up.hpp>
#include <scheduler/permit_pool.hpp>
#include <task_format/limit_queues.hpp>
#include <worker/connections.hpp>

#include <taskwire/consumer.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// Executes the requests of a permit_pool, one at a time. Permits have a connection of their own,
/// because a request to a queue without a leader closes the connection, and because permits must be
/// reclaimed sooner than the main connection's backoff allows. It publishes only on the control
/// connection, so a broker alarm does not block it.
/// *Lifetimes*: it must outlive its coroutines; the connections are borrowed.
/// *Thread safety*: none; everything on the strand. *Errors*: throws taskwire::error.
class permit_client {
  public:
    struct settings {
        limit_queues queues;
        bool records_starts = false;
        bool must_exist = false;
        /// The broker has ended a consumer, or the connection is lost.
        std::function<void(const error&)> on_lost;
    };

    permit_client(connections& over, settings options);

    asio::awaitable<std::uint64_t> execute(scheduling::permit_request request);
    /// Keeps the permit taken for that long, even if the worker exits.
    asio::awaitable<publish_outcome> record_start(std::chrono::milliseconds time);
    /// How many records have not expired.
    asio::awaitable<std::uint64_t> count_starts();
    /// Publishes to no queue, to find out whether the user may record starts.
    asio::awaitable<publish_outcome> try_publishing() { return publish("", "0"); }
    /// Call it when it uses_main() and that connection is lost.
    void drop_consumers();
    /// Frees all permits, and ends the request in flight.
    void close() { pool_.close(purpose::permits); }

    const std::string& queue() const { return options_.queues.permits.name(); }
    bool uses_main() const { return connection_ && connection_->recovering; }

  private:
    using clock = std::chrono::steady_clock;

    asio::awaitable<void> restore(std::uint64_t permit_count);
    asio::awaitable<void> connect();
    asio::awaitable<void> declare(planned_queue plan);
    asio::awaitable<void> renew(std::string name);
    asio::awaitable<void> hold(std::uint64_t permit_count);
    asio::awaitable<void> listen(std::uint64_t number, consumer permit);
    asio::awaitable<std::uint64_t> count_taken();
    asio::awaitable<publish_outcome> publish(std::string name, std::string expiration);
    asio::awaitable<std::uint64_t> count_line(bool joins);
    asio::awaitable<std::uint64_t> call_roll(std::uint64_t taken);

    strand strand_;
    connection_pool& pool_;
    control_channel& control_;
    settings options_;
    connection_ptr connection_; // null before the first request
    channel questions_;
    std::map<std::uint64_t, consumer> permits_; // by a number that grows
    std::uint64_t last_number_ = 0;
    consumer place_in_line_;
    clock::time_point renew_at_ = {};

    std::string roll_call_id_;         // "" unless a roll call is under way and undisturbed
    std::vector<std::uint64_t> heard_; // its messages that the newest consumer has got
    wake_up has_heard_;
};

} // namespace taskwire::tools::worker
