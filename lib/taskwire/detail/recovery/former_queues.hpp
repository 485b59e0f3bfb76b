#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <taskwire/proto/growing_pause.hpp>
#include <taskwire/types.hpp>

namespace taskwire::detail {

/// The server-named queues of lost connections, which the broker is about to delete. It has no I/O.
///
/// The broker deletes an auto-delete exchange with its last bound queue, and a bind at that moment
/// corrupts the exchange. So a replay that cannot guard the exchange (see
/// `topology::set_exchange_guards`) waits until these queues are gone. The wait has a short limit,
/// because a broker that has not noticed the lost connection keeps them until its heartbeat
/// timeout.
class former_queues {
  public:
    /// Keeps the names of replays that were interrupted.
    void begin_replay(const std::vector<std::string>& names) {
        if (names_.size() > kept_count_max)
            names_.clear();
        names_.insert(names.begin(), names.end());
        deadline_ = never;
        pause_.reset();
    }

    /// The queue to check; nullopt when all are gone or the time is over.
    std::optional<std::string> next(time_point now) {
        deadline_ = std::min(deadline_, now + wait_max);
        if (names_.empty() || now >= deadline_)
            return std::nullopt;
        return *names_.begin();
    }
    void on_gone(const std::string& name) { names_.erase(name); }
    /// The pause after a check that has found its queue. The broker logs each check.
    std::chrono::milliseconds next_pause() { return pause_.next(); }
    void clear() { names_.clear(); }

  private:
    static constexpr std::chrono::seconds wait_max{3};
    static constexpr std::size_t kept_count_max = 1'024;

    std::set<std::string> names_;
    time_point deadline_ = never;
    proto::growing_pause pause_{std::chrono::milliseconds{100}, wait_max};
};

} // namespace taskwire::detail
