#pragma once

#include <commands/schedule/crontab.hpp>
#include <commands/schedule/history.hpp>

#include <span>

namespace taskwire::tools::schedule {

/// A range that ends more than this far in the future was written with a wrong clock, and is
/// ignored.
inline constexpr std::chrono::minutes clock_skew_max{1};

/// One entry's part of a history. A named entry also reads and writes its runs under `unnamed_key`,
/// the key that it would have without a name. So each run is published once even during a deploy in
/// which only some schedulers have the name.
///
/// Other facts, such as the removal of the entry, are stored as notes: empty ranges under the
/// entry's key plus a suffix. The histories that are stored in the broker use this format.
/// *Lifetimes*: the arguments are borrowed.
class entry_history {
  public:
    entry_history(history& shared, const entry& source, instant now)
        : shared_(shared), source_(source), now_(now) {}

    bool is_published(instant run) const;
    std::optional<instant> last_run() const;
    /// The time up to which runs were published or skipped. Only ranges that had started by `time`
    /// count.
    std::optional<instant> end(instant time = instant::max()) const;
    /// True if the runs that the entry has missed since end() must be published. False if the
    /// entry starts from now, because it is new, was removed, or has changed its times.
    bool is_scheduled() const;
    /// Detects a scheduler whose clock is ahead: returns the end of the entry's most recently
    /// written range if that end is more than clock_skew_max in the future.
    std::optional<instant> other_clock() const;

    /// Call this in a scheduler's first turn for the entry. `time` is when the entry was loaded.
    void on_loaded(instant time);
    /// Call this in each turn for the entry. The turn publishes only the runs after `start`.
    void on_turn(instant start);
    void on_removed();
    void add_run(instant run);

  private:
    std::span<const published_range> ranges_of(const std::string& key) const;
    bool is_credible(const published_range& range) const;
    bool contains(const std::string& key, instant run) const;
    std::optional<instant> end_of(const std::string& key, instant time = instant::max()) const;
    const std::string& leading_key() const;
    std::string copies_key() const;
    std::string times_key(const char* suffix) const;

    void add_range(const std::string& key, published_range range);
    bool add_run(const std::string& key, instant run);
    void skip_to(const std::string& key, instant start);
    void set_note(const std::string& key, instant time);
    void erase_notes(const std::string& prefix);

    history& shared_;
    const entry& source_;
    instant now_;
};

} // namespace taskwire::tools::schedule
