#pragma once

#include <common/io/wake_up.hpp>
#include <queues/management/api.hpp>

#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::stats {

/// A quorum queue can hold back messages: after a requeue if it has delayed retries (RabbitMQ 4.3),
/// or until their x-opt-delivery-time (4.4). AMQP's counts leave these messages out. The management
/// API has them, but only in statistics that lag. This class knows which queues need that count,
/// and when it is current. *Thread safety*: none; everything on the strand.
class held_back_counter {
  public:
    explicit held_back_counter(const asio::any_io_executor& executor) : pause_(executor) {}

    /// Returns the names of those `queues` that can hold back messages.
    /// *Errors*: throws management::api_error.
    asio::awaitable<std::vector<std::string>> select(management::api& api, broker_facts facts,
                                                     std::vector<management::queue_info> queues);
    /// Waits until the statistics are newer than this call.
    /// *Errors*: throws taskwire::error after cancel().
    asio::awaitable<void> await_statistics();
    void cancel();

  private:
    wake_up pause_;
    std::optional<management::policy_set> policies_;
    bool is_cancelled_ = false;
};

} // namespace taskwire::tools::stats
