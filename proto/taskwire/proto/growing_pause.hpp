#pragma once

#include <chrono>

namespace taskwire::proto {

/// The pause before something that has just failed is tried again: each is twice the last one.
class growing_pause {
  public:
    growing_pause(std::chrono::milliseconds first, std::chrono::milliseconds longest)
        : first_(first), longest_(longest) {}

    std::chrono::milliseconds next() {
        if (last_.count() == 0)
            return last_ = first_;
        last_ = last_ > longest_ / 2 ? longest_ : last_ * 2;
        return last_;
    }
    /// It has worked: the next pause is the first one again.
    void reset() { last_ = {}; }

  private:
    std::chrono::milliseconds first_;
    std::chrono::milliseconds longest_;
    std::chrono::milliseconds last_{0};
};

} // namespace taskwire::proto
