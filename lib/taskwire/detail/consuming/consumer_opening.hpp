#pragma once

#include <memory>

#include <taskwire/detail/async/completions.hpp>
#include <taskwire/detail/async/initiate.hpp>

namespace taskwire::detail {

/// Starts a new consumer, and closes its channel if that fails.
///
/// RabbitMQ confirms the declaration of a stream before all replicas run, and refuses a consumer
/// on a node whose replica does not. That refusal is retried on new channels for up to 3 s. On a
/// node without a replica it is permanent.
void start_new_consumer(std::shared_ptr<consumer_core> consumer,
                        const std::shared_ptr<channel_core>& channel, operation_id operation,
                        close_callback done);

/// Wraps the callback that hands a new consumer to the program, which may crash soon afterwards. If
/// the first deliveries near the delivery limit, it waits up to 3 s for their copies. A
/// cancellation only ends that wait.
consumer_callback await_first_copies(operation_id operation, consumer_callback done);

} // namespace taskwire::detail
