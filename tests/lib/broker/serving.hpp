#pragma once

#include <doctest/doctest.h>

#include <condition_variable>
#include <deque>
#include <mutex>
#include <string>

#include "restored.hpp"

namespace taskwire::test {

/// Texts that handlers pass to the test's thread.
class mailbox {
  public:
    void put(std::string_view text) {
        const std::lock_guard lock{mutex_};
        texts_.emplace_back(text);
        changed_.notify_all();
    }
    std::string next() {
        std::unique_lock lock{mutex_};
        if (!changed_.wait_for(lock, patience, [this] { return !texts_.empty(); }))
            throw std::runtime_error{"nothing was told in time"};
        auto first = std::move(texts_.front());
        texts_.pop_front();
        return first;
    }

  private:
    std::mutex mutex_;
    std::condition_variable changed_;
    std::deque<std::string> texts_;
};

/// A connection with a queue of its own.
class serving : public on_broker {
  public:
    explicit serving(spec::queue::declare how = {.exclusive = true})
        : queue(take(open_channel().request(how, use_future))->queue) {}
    serving(const serving&) = delete;
    serving& operator=(const serving&) = delete;
    ~serving() { near.close(use_future).wait(); } // a `run` would keep it open

    /// Publishes "0", "1", …
    void fill(int messages) {
        const auto to = open_publisher();
        for (int i = 0; i < messages; ++i)
            CHECK(take(to.publish({.routing_key = queue}, {}, std::to_string(i), use_future))
                      .confirmed());
    }
    /// Answers as a server in any language would.
    void answer(const delivery& request, std::string_view body) {
        const auto asked = request.properties();
        CHECK(take(open_publisher().publish({.routing_key = asked.reply_to.value_or("")},
                                            {.correlation_id = asked.correlation_id}, body,
                                            use_future))
                  .confirmed());
    }

    std::string queue;
};

inline std::string text_of_failure(auto pending) {
    return failure_of(std::move(pending)).what();
}

} // namespace taskwire::test
