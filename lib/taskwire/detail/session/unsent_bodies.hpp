#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <utility>

#include <taskwire/proto/ring.hpp>

namespace taskwire::detail {

/// Keeps the bodies that a connection's output refers to alive until the socket has taken them.
/// Their messages can end earlier, for example at a timeout.
class unsent_bodies {
  public:
    /// Call it before the body is queued, because it can throw.
    void add(std::shared_ptr<const void> owner) { bodies_.push_back({std::move(owner)}); }
    /// Call it after the body of the last `add` is queued. `queued_size` is the number of unsent
    /// bytes in the output, including that body.
    void on_queued(std::size_t queued_size) { bodies_.back().end = sent_size_ + queued_size; }
    void on_refused() { bodies_.pop_back(); }
    void on_sent(std::size_t size) {
        sent_size_ += size;
        while (!bodies_.empty() && bodies_.front().end <= sent_size_)
            bodies_.pop_front();
    }
    /// The socket is closed, and no write is pending.
    void clear() { bodies_ = {}; }

  private:
    struct body {
        std::shared_ptr<const void> owner;
        std::uint64_t end =
            std::numeric_limits<std::uint64_t>::max(); ///< in the connection's output
    };

    proto::ring<body> bodies_;
    std::uint64_t sent_size_ = 0;
};

} // namespace taskwire::detail
