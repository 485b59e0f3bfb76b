#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include <taskwire/detail/recovery/restoration_actions.hpp>

namespace taskwire::detail {

/// Where a consumer stands in the `restoration` of its client.
enum class consumer_state : std::uint8_t {
    detached, ///< waits for the first pass of a connection
    away,     ///< its unavailable queue caused the last disconnect, so the first pass skips it
    due,      ///< this pass starts it, in its turn
    starting, ///< this pass awaits the broker's answer
    watched,  ///< like `starting`, but with a time limit, because its queue may be silent
    overdue,  ///< the pass has gone on without the answer, which still counts
    orphaned, ///< the broker has deleted its queue, which this pass declares again
    put_off,  ///< waits for the next pass
    joining,  ///< starts outside of a pass: it is new, or has asked for another channel
    running,  ///< has a channel, or will ask for one
};

/// The consumers of a client in the order of their opening, and how many are in each state.
class consumer_states {
  public:
    struct consumer {
        member_id id = 0;
        std::string queue;
        consumer_state state = consumer_state::detached; ///< changed only by `set`
        bool is_new = true;                              ///< it has never started
        bool has_begun = false;                          ///< the topology counts it
        bool is_closed = false; ///< it has ended, but an answer or a pass is still due for it
        bool heals_queue = false;
        proto::channel_id watched_channel{}; ///< of the last time that it was `watched`
        close_reason away_reason{};
    };

    consumer& add(member_id id, std::string queue) {
        ++count_of(consumer_state::detached);
        return consumers_[id] = {id, std::move(queue)};
    }
    void erase(const consumer& entry) {
        --count_of(entry.state);
        consumers_.erase(member_id{entry.id});
    }
    void set(consumer& entry, consumer_state state) {
        --count_of(std::exchange(entry.state, state));
        ++count_of(state);
    }

    consumer* find(member_id id) {
        const auto found = consumers_.find(id);
        return found == consumers_.end() ? nullptr : &found->second;
    }
    template <class... States>
    bool has(States... states) const {
        return ((counts_[static_cast<std::size_t>(states)] != 0) || ...);
    }
    /// `visit` may erase the consumer that it gets.
    template <class Visitor>
    void for_each(Visitor visit) {
        for (auto next = consumers_.begin(); next != consumers_.end();)
            visit((next++)->second);
    }

  private:
    std::size_t& count_of(consumer_state state) { return counts_[static_cast<std::size_t>(state)]; }

    std::map<member_id, consumer> consumers_;
    std::array<std::size_t, static_cast<std::size_t>(consumer_state::running) + 1> counts_{};
};

} // namespace taskwire::detail
