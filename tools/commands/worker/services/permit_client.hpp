#pragma once

#include <commands/worker/connections.hpp>
#include <commands/worker/scheduler/permit_pool.hpp>
#include <common/io/wake_up.hpp>
#include <common/task_format/limit_queues.hpp>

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
/// reclaimed sooner than the main connection's backoff allows. The client publishes only on the
/// control connection, so a broker alarm does not block the connection of the permits.
/// *Lifetimes*: it must outlive its coroutines; the connections are borrowed.
/// *Thread safety*: none; everything on the strand. *Errors*: throws taskwire::error.
class permit_client {
  public:
    struct settings {
        limit_queues queues;
        bool records_starts = false;
        bool must_exist = false;
        /// Called when the broker has ended a consumer, or the connection is lost.
        std::function<void(const error&)> on_lost;
    };

    permit_client(connections& pool, settings options);

    /// Opens the channel and declares the queues, ahead of the first request.
    asio::awaitable<void> prepare();
    bool is_prepared() const { return is_prepared_; }
    asio::awaitable<std::uint64_t> execute(scheduling::permit_request request);
    /// Publishes the record of a start. The record counts as a taken permit for `expiration`
    /// milliseconds, even if the worker exits.
    asio::awaitable<publish_outcome> publish_record(std::string expiration);
    /// Keeps the queue of the records from expiring. Call it after publish_record(), because
    /// publishing does not restart a queue's expiry timer.
    asio::awaitable<void> renew_records();
    /// How many records of starts have not expired.
    asio::awaitable<std::uint64_t> count_starts();
    /// Finds out whether the user may record starts. Call prepare() first.
    asio::awaitable<publish_outcome> try_publishing();
    /// False if a limit on channels leaves none for verify().
    bool can_verify() const { return !pool_.is_short_of_channels(); }
    /// Returns true if the leader of the permits' queue has answered, and false after any error.
    /// It may run beside another request.
    asio::awaitable<bool> verify();
    void release_optional_channel() { check_channel_ = {}; }
    /// Frees all permits, and ends the request in flight.
    void close();

    const std::string& queue() const { return options_.queues.permits.name(); }
    bool uses_main() const { return connection_ && connection_->recovering; }

  private:
    using clock = std::chrono::steady_clock;

    asio::awaitable<void> restore(std::uint64_t permit_count);
    asio::awaitable<void> connect();
    asio::awaitable<void> replace_channel();
    asio::awaitable<void> open_check_channel();
    bool should_stop_sharing() const;
    asio::awaitable<consumer> subscribe(std::string name);
    asio::awaitable<void> declare(planned_queue plan);
    asio::awaitable<void> renew();
    asio::awaitable<void> hold(std::uint64_t permit_count);
    asio::awaitable<void> listen(std::uint64_t number, consumer permit);
    asio::awaitable<std::uint64_t> count_taken();
    asio::awaitable<std::uint64_t> peek_at_records();
    asio::awaitable<std::uint64_t> count_line(bool joins);
    asio::awaitable<std::uint64_t> call_roll(std::uint64_t taken);
    asio::awaitable<void> send_series(std::string id, std::uint64_t count);
    void abandon_roll_call();
    asio::awaitable<bool> send_numbered(std::string id, std::uint64_t number);

    strand strand_;
    connections& pool_;
    control_channel& control_;
    settings options_;
    connection_ptr connection_; // null before the first request
    channel channel_;           // for the consumers, and all requests but verify()
    channel check_channel_;     // for verify(), whose timeout closes its channel
    bool is_prepared_ = false;  // prepare() has run since the last restore()
    bool has_consumer_limit_ = false;
    std::map<std::uint64_t, consumer> permits_; // by serial number, so the newest is last
    std::uint64_t last_number_ = 0;
    consumer place_in_line_;
    std::uint64_t consumer_count_ = 0; // the consumers of all workers, at the last count_taken()
    clock::time_point renew_records_at_ = {};

    /// Identifies the roll call in progress; "" if there is none. It is cleared early if the roll
    /// call is abandoned, or if a foreign message arrives.
    std::string roll_call_id_;
    /// The numbers of the roll call's messages that the newest consumer has received.
    std::vector<std::uint64_t> received_positions_;
    wake_up roll_call_progress_;
};

} // namespace taskwire::tools::worker
