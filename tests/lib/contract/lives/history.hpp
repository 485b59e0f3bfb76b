#pragma once

#include <chrono>
#include <cstdint>
#include <map>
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
    retried,       ///< its handler has got the same delivery again
    finished,      ///< it has acknowledged or discarded it, and committed that if necessary
    requeued,      ///< it has returned it
    thrown,        ///< its handler has thrown
    overtaken,     ///< its handler has returned after a close, so either result is right
    read,          ///< another program has received the message, which never returns it
    resubscribing, ///< just before and just after pause, resume and set_prefetch
    disconnected,  ///< its connections were cut, by a crash or by the network
    stopping,      ///< just before a cancel or the end
    draining,      ///< the drain has begun
    ended,         ///< the end has completed, and the destructors have run
};

struct event {
    event_kind kind = event_kind::delivered;
    int message = -1; ///< its body; messages are numbered in the order of publishing
    // The members up to `attempt` are for `delivered`, `retried`, `thrown` and `read`.
    int delivery_count = 0;
    bool is_redelivered = false;
    delivery_id id{};
    bool is_from_get = false;
    std::size_t batch_size = 1;
    int attempt = 1;      ///< how often the program has got this delivery in a batch of this size
    bool is_half = false; ///< it has been in a larger batch
    bool is_permanent = false; ///< the exception is a `permanent_error`
    std::chrono::steady_clock::time_point time{};

    bool is_in_batch() const { return batch_size > 1; }
    /// True if the program's handler, or its loop over `next`, has got a message.
    bool is_call() const {
        return kind == event_kind::retried || (kind == event_kind::delivered && !is_from_get);
    }
};

/// A message that the broker has sent to the program, as a wiretap has seen it.
struct transmission {
    int message = 0;
    int delivery_count = 0;
    bool is_from_get = false;
    std::uint64_t delivery_tag = 0; ///< unless it is from basic.get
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
    std::vector<transmission> transmissions{}; ///< if the plan has a wiretap
    /// `counters::delivered` before the first cut or else the end, if it was read. So many
    /// transmissions have certainly reached the library.
    int received_count = 0;
    bool has_failed_queue = false;
    std::multimap<int, std::string> copies{}; ///< the messages there, with their `task-error`
    std::set<int> dead_letters{};             ///< in the queue's own dead-letter queue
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

    /// Returns the event as it is recorded: a second `delivered` for one delivery is a `retried`.
    event add(event entry) {
        const std::scoped_lock lock{mutex_};
        if (entry.kind == event_kind::ended)
            has_crashed_ = false;
        if (has_crashed_ && entry.kind != event_kind::read)
            return entry;
        if (entry.kind == event_kind::delivered) {
            auto& counts = call_counts_[{entry.id.channel.epoch, entry.id.delivery_tag}];
            entry.attempt = ++counts[entry.batch_size];
            entry.is_half = counts.size() > 1;
            if (entry.is_half || entry.attempt > 1)
                entry.kind = event_kind::retried;
        }
        if (entry.kind == event_kind::delivered || entry.kind == event_kind::read)
            seen_.insert(entry.message);
        entry.time = std::chrono::steady_clock::now();
        return history_.events.emplace_back(entry);
    }
    void add_error(std::string text) {
        const std::scoped_lock lock{mutex_};
        if (!has_crashed_)
            history_.errors.push_back(std::move(text));
    }
    /// Ignores what the program still does, until it has `ended`.
    void note_crash() {
        const std::scoped_lock lock{mutex_};
        has_crashed_ = true;
    }
    bool has_errors() {
        return access([](const history& past) { return !past.errors.empty(); });
    }
    /// The number of messages from `first` on that any program has seen.
    int seen_count(int first) {
        const std::scoped_lock lock{mutex_};
        return static_cast<int>(std::distance(seen_.lower_bound(first), seen_.end()));
    }

  private:
    using call_count = std::map<std::size_t, int>; ///< by the size of the batch

    std::mutex mutex_;
    history history_;
    std::set<int> seen_;
    std::map<std::pair<std::uint64_t, std::uint64_t>, call_count>
        call_counts_; ///< by epoch and tag
    bool has_crashed_ = false;
};

/// The event of an arrival has all that is needed to settle the delivery later.
using receipt = event;

inline receipt record_arrival(journal& log, event_kind kind, const delivery& message,
                              bool is_from_get = false, std::size_t batch_size = 1) {
    return log.add({kind, std::stoi(std::string{message.body()}),
                    static_cast<int>(message.delivery_count()), message.redelivered(), message.id(),
                    is_from_get, batch_size});
}

} // namespace taskwire::test::lives
