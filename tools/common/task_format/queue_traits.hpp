#pragma once

namespace taskwire::tools {

/// The properties of a queue that restrict how it may be read.
struct queue_traits {
    bool is_auto_delete = false; // the queue is deleted when its last consumer is cancelled
    bool expires = false;        // the queue is deleted after some time without a consumer
    bool has_single_active_consumer = false;
    bool is_quorum = false;
    /// False if the queue may have further properties, which could not be read.
    bool is_complete = true;

    bool may_be_quorum() const { return is_quorum || !is_complete; }

    friend bool operator==(const queue_traits&, const queue_traits&) = default;
};

} // namespace taskwire::tools
