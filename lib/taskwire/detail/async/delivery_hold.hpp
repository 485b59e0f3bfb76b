#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include <taskwire/detail/async/waiters.hpp>

namespace taskwire::detail {

/// Withholds all deliveries from the program while one of its consumers saves a message that is
/// near its delivery limit. Any handler could crash the process, which would cost that message
/// another attempt. Each client or plain connection has one hold.
/// *Thread safety*: only on the strand.
class delivery_hold {
  public:
    static delivery_hold& of(completion_queue& queue) {
        auto& hold = queue.records().hold;
        if (!hold)
            hold = std::make_shared<delivery_hold>();
        return *hold;
    }

    bool is_on() const { return holder_count_ != 0; }
    void acquire() {
        if (holder_count_++ == 0)
            notify();
    }
    void release() {
        if (--holder_count_ != 0)
            return;
        notify();
        end_waiters.complete_all({});
    }

    /// Calls the function at each start and end of a hold, for as long as its owner exists.
    void subscribe(std::weak_ptr<void> owner, std::function<void()> on_change) {
        if (subscribers_.size() == subscribers_.capacity()) {
            std::erase_if(subscribers_, [](const auto& each) { return each.first.expired(); });
            subscribers_.reserve(2 * subscribers_.size());
        }
        subscribers_.emplace_back(std::move(owner), std::move(on_change));
    }
    /// False if the operation does not wait here.
    bool cancel(operation_id operation) {
        return end_waiters.cancel(operation) || openings.cancel(operation);
    }

    waiters<> end_waiters;
    waiters<> openings; ///< consumers whose opening waits for their first copies

  private:
    void notify() const {
        for (const auto& [owner, on_change] : subscribers_)
            if (const auto alive = owner.lock())
                on_change();
    }

    std::size_t holder_count_ = 0;
    std::vector<std::pair<std::weak_ptr<void>, std::function<void()>>> subscribers_;
};

} // namespace taskwire::detail
