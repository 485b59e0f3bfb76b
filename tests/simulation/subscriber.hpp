#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include <simulation/session.hpp>
#include <taskwire/detail/recovery/restoration.hpp>
#include <taskwire/proto/connection.hpp>

namespace taskwire::simulation {

/// A client that consumes through a chain of exchanges, and executes one action of its
/// restoration at a time. So the caller decides what happens between any two requests. Time passes
/// only when the restoration waits.
class subscriber {
  public:
    /// Declares the exchanges and the queue, binds each to the one before it, and consumes.
    subscriber(broker& host, const std::vector<spec::exchange::declare>& exchanges,
               const spec::queue::declare& queue, const std::string& routing_key);

    /// Opens a new connection. The broker keeps the old one until `end_old_connection`.
    void reconnect();
    bool has_old_connection() const { return connections_.size() > 1; }
    void end_old_connection();

    /// Takes the next step of the recovery. False if none is left.
    bool restore();
    /// Publishes to the first exchange. True if the message reaches this subscriber.
    bool gets_messages();
    /// How often the last recovery has reported the consumer as restored.
    std::size_t reported_count() const { return reported_count_; }

  private:
    /// Both ends of a connection.
    struct connection {
        connection(broker& host, unsigned number);

        link wire;
        session server;
        proto::connection machine{{}, beginning};
    };
    struct answer {
        std::string arguments;
        taskwire::failure fault{};
        bool has_delivery = false;
    };

    answer exchange_frames();
    proto::channel_id open_channel();
    answer request(proto::channel_id channel, proto::encoded_method method);
    void declare(proto::channel_id channel, const proto::encoded_method& method);
    void execute(const detail::restoration_action::any& action);
    void count_consumers(const any_client_event& event);

    broker& host_;
    std::string first_exchange_;
    std::string routing_key_;
    std::string queue_;
    bool needs_guards_;
    detail::restoration restoration_;
    time_point now_ = beginning;
    std::deque<connection> connections_; ///< those still open at the broker, oldest first
    unsigned connection_count_ = 0;
    std::size_t reported_count_ = 0; ///< of consumers, in the present recovery
};

/// Cuts the connections of some subscribers, and lets the broker notice that at any step of their
/// recovery. *Errors*: throws `failure` unless each gets messages again.
void run_subscribers(dice roll, transcript& log);

} // namespace taskwire::simulation
