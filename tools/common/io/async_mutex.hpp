#pragma once

#include <common/io/wake_up.hpp>

#include <list>
#include <utility>

namespace taskwire::tools {

/// A mutex for coroutines, which get it in the order in which they asked.
/// *Lifetimes*: it must outlive its guards. *Thread safety*: none.
class async_mutex {
    using line = std::list<wake_up>; // the first waiter holds the mutex

  public:
    /// Holds the mutex, or a place among the waiters, until the guard is destroyed.
    class guard {
      public:
        guard(line& waiters, line::iterator place) : waiters_(&waiters), place_(place) {}
        guard(guard&& other) noexcept
            : waiters_(std::exchange(other.waiters_, nullptr)), place_(other.place_) {}
        guard& operator=(guard&&) = delete;
        ~guard() {
            if (waiters_ == nullptr)
                return;
            waiters_->erase(place_);
            if (!waiters_->empty())
                waiters_->front().now();
        }

      private:
        line* waiters_;
        line::iterator place_;
    };

    asio::awaitable<guard> lock() {
        const auto executor = co_await asio::this_coro::executor;
        const auto place = waiters_.emplace(waiters_.end(), executor);
        guard result(waiters_, place);
        while (place != waiters_.begin())
            co_await place->wait();
        co_return result;
    }

    bool is_locked() const { return !waiters_.empty(); }

  private:
    line waiters_;
};

} // namespace taskwire::tools
