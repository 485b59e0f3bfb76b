#pragma once

#include <schedule/crontab.hpp>
#include <schedule/history.hpp>

#include <memory>

namespace taskwire::tools::schedule {

/// The limit of `--catch-up all`, for each entry.
inline constexpr std::size_t catch_up_max = 1000;
/// A run that is later than this counts as missed. The broker drops a frozen scheduler sooner.
inline constexpr std::chrono::minutes lateness_max{5};
/// A range that ends further in the future was written by another clock, and is ignored.
inline constexpr std::chrono::minutes clock_skew_max{1};

struct skipped_runs {
    instant first;
    instant last;
    std::size_t count = 0; // stops at catch_up_max + 1
};

/// What one turn does for one entry.
struct entry_plan {
    std::shared_ptr<const entry> source;
    std::vector<instant> runs = {}; // to publish, oldest first
    std::optional<skipped_runs> skipped = {};
    /// The caller sets this to the number of runs before the first one that was not confirmed.
    std::size_t confirmed = 0;
};

struct turn_plan {
    instant now;
    std::vector<entry_plan> entries = {};
    std::optional<instant> other_clock = {}; // the end of a range that is too far in the future
};

/// Decides which runs of one queue's entries this scheduler publishes: every run that is due and
/// not in the shared history. A run that came due while the scheduler was not connected is missed,
/// and only the latest `catch_up` of those are published. It does no I/O and reads no clock.
///
/// A turn calls plan(), publishes, calls record(), stores the history, and calls commit(). It may
/// be abandoned at any point.
class planner {
  public:
    explicit planner(std::size_t catch_up) : catch_up_(catch_up) {}

    /// Entries that stay keep their place. New ones start from `now`, or if they `may_resume`, from
    /// where the history ends. It may be called during a turn.
    void set_entries(const std::vector<entry>& entries, instant now, bool may_resume);
    void on_connected(instant now) { connected_at_ = now; }
    /// The times that set_entries() and on_connected() got need `change` added.
    void on_clock_corrected(std::chrono::seconds change);

    bool is_empty() const { return cursors_.empty(); }
    bool needs_turn(instant now) const;

    /// Also marks in `shared` where new entries start.
    turn_plan plan(history& shared, instant now);
    /// Adds the confirmed runs to `shared`.
    void record(const turn_plan& turn, history& shared) const;
    void commit(const turn_plan& turn);

  private:
    struct cursor {
        std::shared_ptr<const entry> source;
        instant done_until;
        bool may_resume = false;
        instant due_at = {}; // a new entry needs a turn at once

        bool has_clock_gone_back(instant now) const { return done_until > now + clock_skew_max; }
        bool needs_turn(instant now) const { return due_at <= now || has_clock_gone_back(now); }
    };

    entry_plan plan_entry(cursor& place, std::vector<published_range>& ranges, instant now) const;
    void forget_oldest_entries(history& shared) const;

    std::size_t catch_up_;
    instant connected_at_ = {};
    std::map<std::string, cursor> cursors_; // by entry::key
};

} // namespace taskwire::tools::schedule
