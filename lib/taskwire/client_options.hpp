#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <taskwire/connect_options.hpp>
#include <taskwire/failure.hpp>
#include <taskwire/observer.hpp>
#include <taskwire/proto/recovery.hpp>

namespace taskwire {

/// What a `client` reports about its connection.
namespace client_event {

/// The connection is lost and will be opened again. Otherwise the client ends without this event.
struct lost {
    close_reason why;
};

/// An attempt failed; the next one comes after a pause.
struct waiting {
    close_reason why;                  ///< why the last attempt failed
    std::chrono::milliseconds pause{}; ///< until the next one
};

/// A new connection is open, with what could be restored on it.
struct recovered {
    /// An exchange, a queue, a binding or a consumer that the broker refused.
    struct failure {
        std::string what; ///< "queue.declare jobs", "basic.consume jobs"
        close_reason why;
    };
    struct renamed_queue {
        std::string from;
        std::string to;
    };
    std::size_t restored = 0; ///< of exchanges, queues and bindings
    std::size_t publishers = 0;
    std::size_t consumers = 0;
    std::vector<failure> failures;
    /// What the broker refuses for a while only: `completed` tells what became of it.
    std::vector<failure> refused_for_now;
    std::vector<renamed_queue> renamed; ///< server-named queues
    std::chrono::milliseconds outage{}; ///< from the loss until now
    std::string endpoint;               ///< "host:port"
};

/// All that was `refused_for_now` has been restored, or is given up. After another loss `recovered`
/// tells of it instead.
///
/// A binding whose exchange is missing is listed in `failures`, but still retried: see
/// `recovery_options::retry_missing_bindings`. A further `completed` reports how that ends.
struct completed {
    std::size_t restored = 0; ///< of exchanges, queues and bindings
    std::size_t consumers = 0;
    std::vector<recovered::failure> failures;
    std::vector<recovered::renamed_queue> renamed;
    /// The `what` of each binding that was reported as a failure, and is now restored.
    std::vector<std::string> rebound{};
};

} // namespace client_event

using any_client_event = std::variant<client_event::lost, client_event::waiting,
                                      client_event::recovered, client_event::completed>;

/// The options of a `client`.
struct client_options {
    /// From one URI, or several separated by commas; see `connect_options::from_uri`.
    static client_options from_uri(std::string_view uris) {
        return {.connect = connect_options::from_uri(uris)};
    }

    connect_options connect{};
    /// When to try again, and for how long; the client sets `endpoint_count`.
    proto::recovery_options recovery{};
    /// Called on the client's strand, in order with completions there: deliveries of the lost
    /// connection come before `lost`. Must not throw. If neither this nor `connect.on_log` is set,
    /// what cannot be restored is reported on stderr.
    std::function<void(const any_client_event&)> on_event{};
    /// Seed of the pauses' jitter; nullopt: a random one.
    std::optional<std::uint64_t> seed{};
    /// How long `request` waits during a reconnect, until the topology is restored. It then fails
    /// with the reason why there is no connection. A request that was already sent when the
    /// connection is lost still fails, because the broker may have executed it.
    std::chrono::milliseconds request_wait{0};
    /// Reconnects to the next host, with errc::confirms_missed, when a fully written message has
    /// waited for half of its `confirm_timeout` and nothing was confirmed meanwhile. A node that is
    /// cut off from its cluster behaves like that. Each host is tried once until a confirm arrives.
    /// Time counts only while a byte was read within the last heartbeat interval, or heartbeats are
    /// off, so a frozen node is left to the heartbeat timeout.
    /// Like any reconnect, this costs the client its exclusive queues and unsettled deliveries.
    bool leave_silent_node = false;
    /// Sees each publish and each call of a handler, for tracing and metrics.
    taskwire::observer observer{};
};

} // namespace taskwire
