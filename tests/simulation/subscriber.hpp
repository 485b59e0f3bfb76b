#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include <simulation/session.hpp>
#include <taskwire/proto/connection.hpp>
#include <taskwire/proto/topology.hpp>

namespace taskwire::simulation {

/// A client that consumes through a chain of exchanges, and restores that topology one request at a
/// time. No time passes, so the caller decides what happens between any two requests.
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

  private:
    /// Both ends of a connection.
    struct connection {
        connection(broker& host, unsigned number);

        link wire;
        session server;
        proto::connection machine{{}, beginning};
        std::optional<proto::channel_id> channel; ///< for the next request
    };
    struct answer {
        std::string arguments;
        std::optional<proto::close_reason> refusal;
        bool has_delivery = false;
    };

    void connect();
    answer exchange_frames();
    answer request(proto::encoded_method method);
    void declare(const proto::encoded_method& method);
    void replay(proto::encoded_method step);
    std::optional<proto::close_reason> consume();

    broker& host_;
    std::string first_exchange_;
    std::string routing_key_;
    std::string queue_;
    proto::topology record_;
    std::deque<connection> connections_; ///< those still open at the broker, oldest first
    unsigned connection_count_ = 0;
    bool is_consuming_ = false;
};

/// Cuts the connections of some subscribers, and lets the broker notice that at any step of their
/// recovery. *Errors*: throws `failure` unless each gets messages again.
void run_subscribers(dice roll, transcript& log);

} // namespace taskwire::simulation
