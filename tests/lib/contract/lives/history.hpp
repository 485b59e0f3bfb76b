#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <taskwire/detail/broker/broker_version.hpp>
#include <taskwire/message.hpp>
#include <taskwire/settle_result.hpp>

namespace taskwire::test::lives {

enum class event_kind {
    delivered,     ///< the program has seen the message
    finished,      ///< it has acknowledged or discarded it, and committed that if necessary
    requeued,      ///< it has returned it
    thrown,        ///< its handler has thrown
    overtaken,     ///< its handler has returned after a close, so either result is right
    read,          ///< another program has received the message, which never returns it
    resubscribing, ///< just before and just after pause, resume and set_prefetch
    stopping,      ///< just before a cancel or the end
    draining,      ///< the drain has begun
    ended,         ///< the end has completed, and the destructors have run
};

struct event {
    event_kind kind = event_kind::delivered;
    int message = -1;       ///< its body; messages are numbered in the order of publishing
    int delivery_count = 0; ///< of `delivered` and `read`
    bool is_redelivered = false;
    std::chrono::steady_clock::time_point time{};
};

/// Also one of `nack_up_to`.
struct ack_up_to_call {
    int unsettled_count = 0; ///< how many deliveries it should settle
    settle_result result = settle_result::sent;
};

/// What happened in a life, as far as programs can see it.
struct history {
    detail::broker_version broker_version{};
    std::set<int> confirmed{};
    std::vector<event> events{};
    std::vector<ack_up_to_call> ack_up_to_calls{};
    /// `counters::delivered` before the end, if it was read.
    int received_count = 0;
    std::vector<std::string> warnings{};
    /// Calls that have failed or hung. The life ends at the first of them.
    std::vector<std::string> errors{};
};

/// Records a history for several threads.
class journal {
  public:
    /// Calls a function with the history, under the lock.
    template <class Function>
    auto access(const Function& function) {
        const std::scoped_lock lock{mutex_};
        return function(history_);
    }

    void add(event entry) {
        const std::scoped_lock lock{mutex_};
        entry.time = std::chrono::steady_clock::now();
        history_.events.push_back(entry);
        if (entry.kind == event_kind::delivered || entry.kind == event_kind::read)
            seen_.insert(entry.message);
    }
    void add_error(std::string text) {
        access([&](history& past) { past.errors.push_back(std::move(text)); });
    }
    bool has_errors() {
        return access([](const history& past) { return !past.errors.empty(); });
    }
    /// The number of messages that any program has seen.
    int seen_count() {
        const std::scoped_lock lock{mutex_};
        return static_cast<int>(seen_.size());
    }

  private:
    std::mutex mutex_;
    history history_;
    std::set<int> seen_;
};

/// What is needed to settle a delivery later.
struct receipt {
    delivery_id id{};
    int message = 0;
    bool is_from_get = false;
};

inline receipt record_arrival(journal& log, event_kind kind, const delivery& message) {
    const int number = std::stoi(std::string{message.body()});
    log.add({kind, number, static_cast<int>(message.delivery_count()), message.redelivered()});
    return {message.id(), number};
}

} // namespace taskwire::test::lives
