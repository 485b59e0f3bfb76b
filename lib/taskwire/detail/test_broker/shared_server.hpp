#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>

#include <taskwire/detail/test_broker/server.hpp>

namespace taskwire::detail::test_broker {

/// The `server` behind a lock, shared by the test and the clients' streams.
class shared_server {
  public:
    /// Calls a function that changes nothing that a client or a wait could notice.
    template <class Function>
    auto inspect(Function function) {
        const std::lock_guard lock{mutex_};
        return function(server_);
    }

    /// Calls a function, and then lets clients and waits see its effects.
    void change(const std::function<void(server&)>& function) {
        const std::lock_guard lock{mutex_};
        function(server_);
        server_.dispatch();
        ++revision_;
        changed_.notify_all();
    }

    /// Checks a condition after each change, without holding the lock. Returns false after the
    /// timeout. It also checks every millisecond, because the condition may itself run an event
    /// loop.
    bool wait_until(const std::function<bool()>& condition, milliseconds timeout) {
        const auto deadline = std::chrono::steady_clock::now() + timeout;
        for (;;) {
            const auto checked = inspect([this](const server&) { return revision_; });
            if (condition())
                return true;
            if (std::chrono::steady_clock::now() >= deadline)
                return false;
            std::unique_lock lock{mutex_};
            changed_.wait_for(lock, milliseconds{1}, [&] { return revision_ != checked; });
        }
    }

  private:
    std::mutex mutex_;
    std::condition_variable changed_;
    std::uint64_t revision_ = 0;
    server server_{std::chrono::floor<milliseconds>(std::chrono::system_clock::now())};
};

} // namespace taskwire::detail::test_broker
