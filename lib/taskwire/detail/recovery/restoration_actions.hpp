#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>

#include <taskwire/client_options.hpp>
#include <taskwire/proto/encoded_method.hpp>

namespace taskwire::detail {

/// Identifies a publisher or a consumer of a client. Ids ascend from 1.
using member_id = std::uint64_t;

/// What `restoration` asks its owner to do. Where a comment names a function such as `on_opened`,
/// the owner reports the action's result by calling that function of `restoration`.
namespace restoration_action {

/// `on_opened` or `on_connect_failed`
struct connect {};
/// Closes the connection. `on_lost`
struct disconnect {};
struct close_channel {
    proto::channel_id channel;
};

/// `on_step_channel`
struct open_step_channel {};
/// `on_step_answer`
struct send_step {
    proto::channel_id channel;
    proto::encoded_method method;
    /// Send this queue.declare with no-wait, and then a basic.qos, whose reply is the answer.
    bool is_no_wait = false;
};
/// Opens a channel, only to test whether the broker still opens channels. `on_probe`
struct open_probe {
    std::uint64_t number = 0;
};

/// Opens a channel in confirm mode. `on_publisher_channel`
struct open_publisher {
    member_id id = 0;
};
struct start_publisher {
    member_id id = 0;
    proto::channel_id channel;
};

/// `on_consumer_channel`
struct open_consumer {
    member_id id = 0;
};
/// `on_consumer_answer`
struct start_consumer {
    member_id id = 0;
    proto::channel_id channel;
    bool is_new = false; ///< the program has just opened it
    /// Send a passive queue.declare first, so that this request is the one that blocks if the queue
    /// is silent. A basic.consume that succeeded after its timeout would receive messages on a
    /// closing channel.
    bool awaits_queue = false;
};
struct confirm_consumer {
    member_id id = 0;
};
/// A consumer that has asked for another channel is refused. Its options decide whether it ends.
struct refuse_consumer {
    member_id id = 0;
    failure fault;
};
struct rename_queue {
    member_id id = 0; ///< of a consumer
    std::string name;
};
/// The queue of a consumer that heals it was deleted, and the next step declares it again.
struct renew_queue {
    std::string name;
};
struct end_member {
    member_id id = 0;
    failure fault;
};

/// The owner adds the `endpoint` of `recovered`.
struct report {
    any_client_event event;
};
/// The user lacks the permission to bind the guard that protects an auto-delete exchange during a
/// recovery; see `proto::topology::set_exchange_guards`.
struct warn_of_unguarded {
    std::string exchange;
    bool has_failed = false; ///< the broker has answered with an internal error
};
/// Several recoveries in a row have lost their connection before they finished.
struct warn_of_interruptions {
    close_reason reason;
};
/// The connection was lost a while ago, and has not been restored. It comes once in an outage.
struct warn_of_outage {
    std::chrono::seconds length;
    close_reason reason;
};
/// A pass has ended, and the connection can be used.
struct ready {};
/// The last action, which ends all members. A reason without a code means that `stop` was called.
struct give_up {
    close_reason reason;
};

using any =
    std::variant<connect, disconnect, close_channel, open_step_channel, send_step, open_probe,
                 open_publisher, start_publisher, open_consumer, start_consumer, confirm_consumer,
                 refuse_consumer, rename_queue, renew_queue, end_member, report, warn_of_unguarded,
                 warn_of_interruptions, warn_of_outage, ready, give_up>;

} // namespace restoration_action
} // namespace taskwire::detail
