#pragma once

#include <charconv>
#include <map>
#include <memory_resource>
#include <set>
#include <string_view>
#include <utility>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/async/initiate.hpp>

namespace taskwire::detail {

/// Numbers the calls from 1. Its decimal form is the call's correlation id.
using call_id = std::uint64_t;

/// The calls in flight of an RPC client or a work queue, in the order of their start. A `Call` has
/// the members `deadline` and `operation`, which its owner must not change. Each `find` can return
/// `end()`. *Thread safety*: only on the strand.
template <class Call>
class call_table {
  public:
    using iterator = typename std::pmr::map<call_id, Call>::iterator;

    explicit call_table(const strand& executor) : timer_(executor) {}

    bool empty() const { return calls_.empty(); }
    std::size_t size() const { return calls_.size(); }
    iterator begin() { return calls_.begin(); }
    iterator end() { return calls_.end(); }

    call_id add(Call&& call) {
        const call_id id = ++last_id_;
        deadlines_.emplace(call.deadline, id);
        if (call.operation != 0)
            cancellable_.emplace(call.operation, id);
        calls_.emplace(id, std::move(call));
        return id;
    }
    void erase(iterator position) {
        deadlines_.erase({position->second.deadline, position->first});
        cancellable_.erase(position->second.operation);
        calls_.erase(position);
    }
    void postpone(iterator position, time_point deadline) {
        deadlines_.emplace(deadline, position->first);
        deadlines_.erase({std::exchange(position->second.deadline, deadline), position->first});
    }
    void clear() {
        deadlines_.clear();
        cancellable_.clear();
        calls_.clear();
    }

    iterator find(call_id id) { return calls_.find(id); }
    iterator find_after(call_id id) { return calls_.upper_bound(id); }
    iterator find_correlated(std::string_view correlation_id) {
        const char* const first = correlation_id.data();
        const char* const last = first + correlation_id.size();
        call_id id = 0;
        return std::from_chars(first, last, id).ptr == last ? find(id) : end();
    }
    iterator find_operation(operation_id operation) {
        const auto found = cancellable_.find(operation);
        return found != cancellable_.end() ? find(found->second) : end();
    }

    /// Sets the one timer to the first deadline, unless it fires earlier anyway. `on_expired` then
    /// gets each call that is due, and must erase or postpone it. `owner` holds this table.
    template <class Owner>
    void watch_deadlines(Owner& owner, void (Owner::*on_expired)(iterator)) {
        if (deadlines_.empty() || armed_for_ <= deadlines_.begin()->first)
            return;
        armed_for_ = deadlines_.begin()->first;
        timer_.expires_at(armed_for_);
        timer_.async_wait(
            [this, weak = owner.weak_from_this(), on_expired](std::error_code stopped) {
                const auto alive = weak.lock();
                if (!alive || stopped)
                    return;
                armed_for_ = never;
                const auto instant = now();
                while (!deadlines_.empty() && deadlines_.begin()->first <= instant)
                    ((*alive).*on_expired)(find(deadlines_.begin()->second));
                watch_deadlines(*alive, on_expired);
            });
    }
    void stop_watching() { timer_.cancel(); }

  private:
    std::pmr::unsynchronized_pool_resource nodes_;
    std::pmr::map<call_id, Call> calls_{&nodes_};
    std::pmr::set<std::pair<time_point, call_id>> deadlines_{&nodes_};
    std::pmr::map<operation_id, call_id> cancellable_{&nodes_};
    call_id last_id_ = 0;
    asio::steady_timer timer_;
    time_point armed_for_ = never;
};

} // namespace taskwire::detail
