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

/// Wraps the callback that hands a new consumer to the program. The program may crash soon
/// afterwards, so if the first deliveries are near the delivery limit, the wrapper first waits up
/// to 3 s until they are saved. A cancellation only ends that wait; the consumer still opens.
consumer_callback await_first_copies(operation_id operation, consumer_callback done);

} // namespace taskwire::detail
