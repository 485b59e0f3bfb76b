#pragma once

#include <atomic>
#include <memory>
#include <optional>

#include <taskwire/failure.hpp>

namespace taskwire::detail {

/// Why a core has ended, for its handles.
///
/// *Thread safety*: `set` only on the strand, where the first call counts; `get` from any thread.
class final_reason {
  public:
    void set(const failure& why) {
        if (reason_)
            return;
        reason_ = why.reason ? why.reason : std::make_shared<const close_reason>(reason_of(why));
        is_set_.store(true, std::memory_order_release);
    }

    std::optional<close_reason> get() const {
        if (!is_set_.load(std::memory_order_acquire))
            return std::nullopt;
        return *reason_;
    }

  private:
    std::shared_ptr<const close_reason> reason_;
    std::atomic<bool> is_set_{false};
};

} // namespace taskwire::detail
