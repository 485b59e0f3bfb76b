#pragma once

#include <commands/producer/options.hpp>
#include <common/task_format/format.hpp>
#include <queues/broker/connection_pool.hpp>
#include <queues/broker/connection_watch.hpp>

#include <taskwire/client.hpp>
#include <taskwire/detail/calls/reply_queues.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace taskwire::tools::producer {

/// Receives the replies of --wait. The consumer has its own connection, because during an alarm the
/// broker reads no acknowledgements from a connection that publishes. If the broker refuses a
/// second connection, the consumer shares the publisher's connection, and closes it at the end.
/// *Lifetimes*: it must outlive the run of the event loop; references are borrowed.
/// *Thread safety*: none; everything on the strand.
class reply_consumer {
  public:
    struct handlers {
        /// Called for each reply, which is acknowledged after the call.
        std::function<void(const delivery&)> on_reply;
        /// Called with the reason when no more replies can arrive.
        std::function<void(const advice&)> on_lost;
        /// Called when prepare() may have become true.
        std::function<void()> on_change;
        /// Whether a task with this number, or a lower one, awaits its reply.
        std::function<bool(std::uint64_t)> is_awaited_up_to;
    };

    reply_consumer(const strand& executor, const producer_options& options, connection_pool& pool,
                   reporter& log, handlers callbacks);

    /// False until a reply queue is available for the next task.
    bool prepare() const { return queues_->prepare(); }
    const std::string& queue_for(std::uint64_t task) {
        latest_task_ = task;
        latest_queue_ = queues_->assign(task)->name;
        return latest_queue_;
    }
    const std::string& latest_queue() const { return latest_queue_; }
    /// All reply queues that this run has had.
    const std::set<std::string>& names() const { return names_; }
    /// True if the connection is up and every reply queue has its consumer. A reply queue has no
    /// consumer while its node is down.
    bool is_connected() const { return watch_.is_connected() && queues_->is_complete(); }
    /// Describes the outage if the reply queue of an awaited task is or was unavailable; otherwise
    /// returns "".
    std::string describe_outage() const;

    /// Connects, and declares the first reply queue. Returns the error if that fails.
    asio::awaitable<std::optional<advice>> open();
    bool shares_connection() const { return pool_.is_sharing(purpose::replies); }
    /// While the connection is shared, the publisher must pass the connection's events here.
    void on_event(const any_client_event& event);
    /// Follows the publisher away from a node that confirms nothing, because no reply would arrive
    /// there either.
    void leave_host(std::string_view host) const;
    /// Starts to log outages of this connection. Until this call, only the publisher logs outages.
    void report_outages() { watch_.set_quiet(false); }
    /// The connection, for requests to the broker. It is valid after open().
    const client& connection() const { return client_; }
    /// True if all replies that the broker has accepted so far have arrived.
    asio::awaitable<bool> is_drained();
    /// Deletes the reply queues if the broker can be reached, and closes the connection.
    asio::awaitable<void> close();

  private:
    using reply_queues = taskwire::detail::reply_queues;

    void on_attempt(const reply_queues::address& queue, const failure& outcome);
    void on_lost(const reply_queues::address& queue, const failure& cause);
    void give_up(const advice& cause);

    const producer_options& options_;
    connection_pool& pool_;
    reporter& log_;
    handlers handlers_;
    advice_context context_;
    connection_watch watch_;
    client_options client_options_;
    client client_;
    std::shared_ptr<reply_queues> queues_;
    std::string latest_queue_;
    std::set<std::string> names_;
    wake_up changed_;
    std::map<std::string, time_point> unavailable_since_; // by queue
    std::string unavailable_answer_; // the broker's last error, which may name the node
    std::uint64_t latest_task_ = 0;
    std::uint64_t last_task_before_loss_ = 0; // latest_task_ when the connection was last lost
    std::optional<advice> obstacle_;
    bool is_open_ = false;
};

} // namespace taskwire::tools::producer
