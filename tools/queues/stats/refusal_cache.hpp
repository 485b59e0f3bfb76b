#pragma once

#include <taskwire/failure.hpp>

#include <chrono>
#include <map>
#include <string>

namespace taskwire::tools::stats {

/// The queues and exchanges that the broker has reported as missing or forbidden. The broker logs
/// each such answer as an error, so a request is repeated only after suspect(), or after `age_max`.
class refusal_cache {
  public:
    using time_point = std::chrono::steady_clock::time_point;
    static constexpr std::chrono::seconds age_max = std::chrono::minutes{5};

    static error not_found() { return error(failure{make_error_code(reply_code::not_found)}); }

    void add(const std::string& name, const error& refusal, time_point now);
    /// Returns the cached refusal, or null if the broker should be asked.
    const error* find(const std::string& name, time_point now) const;
    /// Call this if the cached refusal may be out of date; the entry then expires early. Each time
    /// that the broker repeats a suspected refusal, the backoff before the next early expiry
    /// doubles. Returns false if `name` is not cached.
    bool suspect(const std::string& name);
    void erase(const std::string& name) { entries_.erase(name); }
    void clear() { entries_.clear(); }

  private:
    struct entry {
        error refusal;
        time_point refused_at;
        std::chrono::seconds backoff;
        bool is_suspected = false;
    };

    std::map<std::string, entry> entries_;
};

} // namespace taskwire::tools::stats
