#pragma once

#include <array>
#include <chrono>
#include <optional>
#include <vector>

#include <simulation/basics.hpp>
#include <taskwire/consumer_options.hpp>
#include <taskwire/proto/options.hpp>
#include <taskwire/proto/publish_window.hpp>
#include <taskwire/proto/recovery.hpp>

namespace taskwire::simulation {

enum class fault_kind : std::uint8_t {
    reset,            ///< both ends lose the connection and the bytes in flight
    cut_after_output, ///< after a frame of the broker's, exactly
    cut_after_input,  ///< after the broker has taken a frame of the client's, exactly
    half_open,        ///< bytes are lost, and neither end learns it
    stall,            ///< one direction stands still for a while
    refuse,           ///< the broker's port refuses connections for a while
    ignore,           ///< the broker's host answers no connection attempt for a while
    restart,          ///< the broker forgets what was not on disk
    close_connection, ///< connection.close 320 by an operator
    close_channels,   ///< channel.close 406: acknowledgements took too long
    cancel_consumers, ///< basic.cancel: the queue's leader moved
    block,            ///< a memory alarm: connection.blocked, and no more reading
    unbind,           ///< somebody removes the binding: publishes are returned
    flow,             ///< channel.flow stops and resumes publishing
    // rare ones, which concern all connections for a while
    delay_confirms,  ///< none comes: the queue has lost its majority
    lose_confirms,   ///< what is published meanwhile is never confirmed
    nack_all,        ///< what is published meanwhile is not stored
    close_at_method, ///< connection.close 320 at the n-th method of a kind, on each connection
};
inline constexpr std::size_t common_fault_kind_count = 14;
inline constexpr std::size_t fault_kind_count = 18;

struct fault {
    time_point at;
    fault_kind kind = fault_kind::reset;
    duration lasts{};
    std::uint32_t number = 0; ///< of a frame, or anything else that the kind has to choose
};

/// Requests that the broker refuses while it serves the others.
enum class refusal_kind : std::uint8_t {
    login,           ///< 530 or 403
    node,            ///< for all that is done with the queue of tasks: it is away
    lock,            ///< 405 for an exclusive queue, as if a lost connection still held it
    exchange_type,   ///< 503, which closes the connection: a plugin is gone
    transient_queue, ///< 541, the same: they are not permitted any more
    consumer,        ///< 540, the same
    binding,         ///< 404: another program has not yet declared the exchange
};
inline constexpr std::size_t refusal_kind_count = 7;

struct refusal {
    time_point from = never;
    time_point until = never;
};

/// All that one seed decides in advance. Most seeds switch most features off, so that the others
/// combine in unusual ways (swarm testing).
struct scenario {
    scenario() = default; ///< without delays and faults
    explicit scenario(dice& roll);

    // the task stream
    std::uint32_t task_count = 1;
    std::uint32_t body_size_max = 0;
    bool one_connection = true; ///< of producer and workers
    publisher_options publishing;
    duration publish_pause{};
    unsigned cancel = 0;      ///< percent, as all of these
    unsigned bad_message = 0; ///< publishes for which the broker closes the channel
    unsigned immediate = 0;   ///< publishes with the flag that brokers refuse
    std::uint32_t worker_count = 1;
    std::uint16_t prefetch = 1;
    duration work_max{};
    unsigned ack_multiple = 0;
    bool merges_acks = false;
    std::optional<std::chrono::milliseconds> ack_delay{0}; ///< empty: the default
    unsigned hand_back = 0;
    unsigned stale_ack = 0;
    unsigned wrong_ack = 0;
    bool extra_topology = false;
    bool exclusive_queue = false; ///< with a name of its own
    bool foreign_binding = false; ///< to the exchange of another program

    // the ends of consumers
    duration consumer_life_max{}; ///< while there are faults; 0: the program closes none
    taskwire::on_close on_close = on_close::automatic;
    bool has_single_active_consumer = false;
    bool has_free_requeue = false; ///< like RabbitMQ 4.3

    // a queue whose node has crashed
    std::uint32_t silent_consumer_count = 0; ///< of each client
    bool declares_silent_queue = false;
    refusal silence; ///< while a request to it blocks its channel

    // the client
    proto::connection_options connection;
    proto::recovery_options recovery;
    duration connect_timeout{};

    // the network
    duration latency{};
    duration jitter{};
    unsigned cut_reads = 0;            ///< percent of writes that arrive in pieces
    std::uint32_t piece_max = 0;       ///< bytes of such a piece
    std::uint32_t write_size_max = 0;  ///< bytes that a socket takes at once; 0: all
    std::uint32_t socket_capacity = 0; ///< bytes in flight in one direction

    // the broker
    std::uint16_t broker_heartbeat = 0; ///< seconds
    std::uint32_t broker_frame_max = 0;
    std::uint16_t broker_channel_max = 0;
    duration confirm_delay{};
    unsigned confirm_multiple = 0;
    unsigned nack = 0;
    unsigned refuse_handshake = 0;
    bool second_host_hangs = false; ///< instead of refusing connections; nobody is there
    unsigned die_of_publish = 0;    ///< while there are faults: the broker closes the connection
    std::uint32_t message_size_max = 0; ///< bytes; 0: no limit

    std::size_t away_answer = 0;                      ///< which of those that RabbitMQ has
    std::array<refusal, refusal_kind_count> refusals; ///< by kind
    const refusal& refusal_of(refusal_kind kind) const {
        return refusals[static_cast<std::size_t>(kind)];
    }
    bool refuses(refusal_kind kind, time_point now) const {
        return now >= refusal_of(kind).from && now < refusal_of(kind).until;
    }

    std::vector<fault> faults; ///< by time
    time_point faults_end;
};

/// Of a connection, on both sides.
inline constexpr std::uint16_t channel_count_max = 32;
inline constexpr time_point beginning{std::chrono::hours{1}};

} // namespace taskwire::simulation
