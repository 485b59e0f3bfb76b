#pragma once

#include <health/queue_health.hpp>
#include <worker/services/service.hpp>
#include <worker/services/service_context.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// Reads the counts of the work queues every few seconds, for --health and the status line.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class queue_sampler : public service {
  public:
    explicit queue_sampler(const service_context& context);

    asio::awaitable<void> run();

    /// To follow the queue's name; "" if all is well.
    std::string problem(std::size_t queue) const;
    /// Nothing if the last count has failed or is stale.
    std::optional<std::uint32_t> ready(std::size_t queue) const {
        return queues_[queue].ready(clock::now());
    }

  private:
    asio::awaitable<void> sample(const work_queue& queue);

    const service_context& context_;
    std::vector<health::queue_health> queues_;
};

} // namespace taskwire::tools::worker
