#pragma once

#include <scheduler/order.hpp>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

namespace taskwire::tools::scheduling {

/// What a desk and its parts have for their owner: the orders, and when to be called next.
/// *Thread safety*: none.
class agenda {
  public:
    template <class Order>
    void give(Order&& what) {
        orders_.emplace_back(std::forward<Order>(what));
    }
    std::optional<any_order> poll() {
        if (polled_count_ < orders_.size())
            return std::move(orders_[polled_count_++]);
        orders_.clear();
        polled_count_ = 0;
        return std::nullopt;
    }

    void watch(time_point due) { deadline_ = std::min(deadline_, due); }
    /// All that is still to come must be watched again.
    void clear_deadline() { deadline_ = never; }
    time_point deadline() const { return deadline_; }

  private:
    std::vector<any_order> orders_;
    std::size_t polled_count_ = 0; // of these
    time_point deadline_ = never;
};

} // namespace taskwire::tools::scheduling
