#pragma once

#include <algorithm>
#include <cstddef>

namespace taskwire::proto {

/// A count of the answers that the peer asked for and has not read, so that it cannot ask without
/// end.
///
/// The queue of a busy connection may never be empty, so sent bytes count as answers read: one for
/// each `SizeMin` bytes, the smallest size of an answer's frame.
template <std::size_t SizeMin>
class unread_answers {
  public:
    explicit unread_answers(std::size_t count_max) : count_max_(count_max) {}

    /// False when this answer is one too many.
    [[nodiscard]] bool add() { return ++count_ <= count_max_; }
    void sent(std::size_t size) { count_ -= std::min(count_, size / SizeMin); }
    void all_sent() { count_ = 0; }

  private:
    std::size_t count_max_;
    std::size_t count_ = 0;
};

} // namespace taskwire::proto
