#pragma once

#include <cstdint>

#include <taskwire/table.hpp>

namespace taskwire::detail {

/// What differs between brokers, for the library and the tools. The defaults describe an unknown
/// broker: another product, or one that does not report its version. The files are RabbitMQ's, and
/// the test `broker.facts` compares the facts with a real broker.
struct broker_facts {
    // --- quorum queues

    /// Without an argument or a policy, the delivery limit is 20.
    /// Source: 4.0.5, rabbit_quorum_queue.erl, ra_machine_config/1.
    bool has_default_delivery_limit = false;
    /// A dead letter keeps the delivery count of its source, and the limit applies to that.
    /// Source: 4.3.5, rabbit_fifo.erl, maybe_set_msg_delivery_count/2.
    bool dead_letters_keep_count = false;
    /// A basic.nack does not count towards the delivery limit.
    /// Source: 4.3.5, rabbit_fifo.erl, return_one/7.
    bool has_free_requeue = false;
    /// A policy can set acquired-limit, which counts every requeue, even a basic.nack. No release
    /// has it yet. Source: the main branch after 4.4.2, rabbit_fifo.erl, is_limit_exceeded/2.
    bool has_acquired_limit = false;
    /// A message with x-opt-delivery-time is held back until then, and AMQP's counts leave it out.
    /// Source: 4.4.2, rabbit_quorum_queue.erl, annotate_delivery_time/1.
    bool honours_delivery_time = false;
    /// A delivery limit of -1 means no limit. Source: 4.0.5, rabbit_fifo.erl, update_config/2.
    bool can_disable_delivery_limit = false;
    /// A negative delivery limit drops a message at its first requeue.
    /// Source: 3.10, rabbit_fifo.erl, return_one.
    bool discards_at_negative_limit = false;
    /// Messages with a priority above 4 are delivered first, and only the next message to be
    /// delivered can expire. So high-priority and normal messages delay each other's expiry.
    /// Source: 4.0.5, rabbit_fifo.erl, expire_msgs/4; rabbit_fifo_q.erl, next/1.
    bool priorities_delay_expiry = false;
    /// The priority that the queue assumes for a message without one. Source: 4.3.5,
    /// rabbit_fifo.erl, msg_priority/1.
    std::uint8_t default_priority = 0;
    /// x-consumer-timeout works as an argument of a consumer.
    /// Source: 4.3.5, rabbit_fifo.erl, get_consumer_timeout/2.
    bool honours_consumer_timeout = false;
    /// The deliveries of a dead node return only after consumer-disconnected-timeout, a minute by
    /// default. Other brokers refuse that policy key. Source: 4.3.5, rabbit_fifo.erl, apply_/3.
    bool keeps_dead_node_deliveries = false;
    /// A queue that dead-letters to itself with the strategy at-least-once never settles those dead
    /// letters. Source: 3.12.1, rabbit_fifo_dlx_worker.erl, handle_cast/2.
    bool leaks_own_dead_letters = true;

    // --- classic queues

    /// The acknowledgement timeout applies to classic queues. From 4.3 on, it does not.
    /// Source: 4.4.2, rabbit_channel.erl, which leaves the timeout to quorum queues.
    bool classic_has_consumer_timeout = true;
    /// After the cancel of a single active consumer, the standby does not get the backlog.
    /// Source: 3.10, rabbit_amqqueue_process.erl, basic_cancel.
    bool cancel_stalls_standby = false;

    // --- policies

    /// A policy's `expires` replaces a quorum queue's x-expires, even if that is shorter.
    /// Source: 3.13.7, rabbit_quorum_queue.erl, ra_machine_config/1.
    bool policy_overrides_expires = true;
    /// A policy with queue-leader-locator does not apply to classic queues.
    /// Source: 3.13.7, rabbit_classic_queue.erl, capabilities/0.
    bool classic_skips_locator_policy = true;
    /// A policy with max-in-memory-length, max-in-memory-bytes or target-group-size does not apply
    /// to classic queues. Source: 3.12.7, rabbit_classic_queue.erl, capabilities/0.
    bool classic_skips_quorum_tuning_policy = false;

    // --- routing and connections

    /// An x-death header that a client publishes is an ordinary header. Before 4.0, it counts in
    /// the detection of dead-letter cycles. Source: 3.13.7, mc_amqpl.erl, headers_to_deaths/2,
    /// which 4.0.5 lacks.
    bool ignores_published_deaths = false;
    /// A bind that coincides with the auto-deletion of its source exchange can succeed without ever
    /// routing, or corrupt the exchange. Source: 4.2.5, rabbit_db_binding.erl, create_in_khepri/2.
    bool has_auto_delete_race = false;
    /// A direct reply counts as unroutable, although it is delivered.
    /// Source: 4.0.5, rabbit_channel.erl, process_routing_mandatory/5.
    bool counts_direct_replies_as_unroutable = false;
    /// connection.update-secret exists. Source: 3.8.0, rabbit_reader.erl, handle_method0/2.
    bool has_update_secret = false;
    /// A dead letter is always lost if its target queue is missing or full.
    /// Source: LavinMQ 2.9, src/lavinmq/amqp/argument/dead_lettering.cr.
    bool drops_refused_dead_letters = false;
};

/// The facts of the broker that has sent these properties in connection.start.
broker_facts describe_broker(table_view server_properties);

} // namespace taskwire::detail
