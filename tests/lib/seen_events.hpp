#pragma once

#include <condition_variable>
#include <deque>
#include <mutex>
#include <stdexcept>

#include <taskwire/client_options.hpp>

#include "patience.hpp"

namespace taskwire::test {

/// The events of a client, kept for the test's thread.
class seen_events {
  public:
    void add(const any_client_event& event) {
        const std::lock_guard lock{mutex_};
        events_.push_back(event);
        changed_.notify_all();
    }

    /// The next event of that kind; drops the events before it.
    template <class Event>
    Event next() {
        std::unique_lock lock{mutex_};
        while (true) {
            if (!changed_.wait_for(lock, patience, [this] { return !events_.empty(); }))
                throw std::runtime_error{"the client told nothing in time"};
            const auto event = std::move(events_.front());
            events_.pop_front();
            if (const auto* wanted = std::get_if<Event>(&event))
                return *wanted;
        }
    }
    bool is_empty() {
        const std::lock_guard lock{mutex_};
        return events_.empty();
    }
    client_event::recovered recovered() { return next<client_event::recovered>(); }
    client_event::lost lost() { return next<client_event::lost>(); }

  private:
    std::mutex mutex_;
    std::condition_variable changed_;
    std::deque<any_client_event> events_;
};

} // namespace taskwire::test
