#pragma once

#include <broker/connection_pool.hpp>
#include <broker/connection_watch.hpp>
#include <producer/options.hpp>
#include <task_format/format.hpp>

#include <taskwire/client.hpp>

#include <functional>
#include <optional>
#include <string>

namespace taskwire::tools::producer {

/// The reply queue of --wait, and its consumer. It has a connection of its own, because a broker
/// with an alarm reads no acknowledgements from one that publishes. If that is refused, it
/// shares that of the publisher, and closes it in the end.
/// *Lifetimes*: it must outlive the run of the event loop; references are borrowed.
/// *Thread safety*: none; everything on the strand.
class reply_consumer {
  public:
    struct handlers {
        /// The reply is acknowledged afterwards.
        std::function<void(const delivery&)> on_reply;
        /// No more replies can come.
        std::function<void(const advice&)> on_lost;
    };

    reply_consumer(const strand& executor, const producer_options& options, connection_pool& pool,
                   reporter& log, handlers report);

    const std::string& queue() const { return queue_.name(); }
    /// False also while the node of the queue is down.
    bool is_connected() const { return watch_.is_connected() && !watch_.is_in_outage(); }

    /// Returns what stands in the way, if anything does.
    asio::awaitable<std::optional<advice>> open();
    bool shares_connection() const { return pool_.is_sharing(purpose::replies); }
    /// The publisher must pass these on if it shares its connection.
    void on_event(const any_client_event& event);
    /// Until now the publisher's connection has reported them.
    void report_outages() { watch_.set_quiet(false); }
    /// For questions to the broker, once it is open.
    const client& connection() const { return client_; }
    /// True if all replies that the broker has accepted so far have arrived.
    /// *Errors*: throws taskwire::error.
    asio::awaitable<bool> is_drained();
    /// Deletes the queue, if the broker can be reached.
    asio::awaitable<void> close();

  private:
    asio::awaitable<void> subscribe_again();
    asio::awaitable<void> take_replies();
    void acknowledge(delivery_id reply);
    asio::awaitable<void> consume();
    advice explain_loss(const error& fault) const;

    strand strand_;
    const producer_options& options_;
    connection_pool& pool_;
    reporter& log_;
    handlers report_;
    planned_queue queue_;
    advice_context context_;
    connection_watch watch_;
    client_options how_;
    client client_;
    consumer consumer_;
    std::optional<delivery_id> unacknowledged_; // the latest reply
    bool is_closing_ = false;
};

} // namespace taskwire::tools::producer
