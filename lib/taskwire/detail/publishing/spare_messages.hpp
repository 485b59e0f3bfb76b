#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <memory>
#include <vector>

#include <taskwire/detail/session/outgoing.hpp>

namespace taskwire::detail {

/// The memory of a publisher's confirmed messages, for the copies of the next ones.
class spare_messages {
  public:
    explicit spare_messages(std::size_t count_max) : count_max_(count_max) {}

    std::unique_ptr<outgoing> take() {
        if (spares_.empty()) {
            spares_.reserve(std::min(count_max_, std::bit_ceil(++created_count_)));
            return std::make_unique<outgoing>();
        }
        auto message = std::move(spares_.back());
        spares_.pop_back();
        return message;
    }
    /// It allocates nothing, so it cannot keep a message from getting its outcome.
    void give_back(std::unique_ptr<outgoing> message) noexcept {
        message->release_body();
        if (spares_.size() < spares_.capacity())
            spares_.push_back(std::move(message));
    }
    void clear() { *this = spare_messages{count_max_}; }

  private:
    std::size_t count_max_;
    std::size_t created_count_ = 0;
    std::vector<std::unique_ptr<outgoing>> spares_;
};

} // namespace taskwire::detail
