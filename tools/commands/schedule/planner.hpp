#pragma once

#include <commands/schedule/entry_history.hpp>

#include <memory>

namespace taskwire::tools::schedule {

/// The limit of `--catch-up all`, for each entry.
inline constexpr std::size_t catch_up_max = 1000;
/// A run that is overdue by more than this counts as missed. The broker disconnects a frozen
/// scheduler sooner, so the other schedulers miss no run while they wait for its turn to end.
inline constexpr std::chrono::minutes lateness_max{5};

struct skipped_runs {
    instant first;
    instant last;
    std::size_t count = 0; // capped at catch_up_max + 1
};

/// What one turn does for one entry.
struct entry_plan {
    std::shared_ptr<const entry> source;
    std::vector<instant> runs = {}; // to publish, oldest first
    std::optional<skipped_runs> skipped = {};
    /// How many of `runs` the broker has confirmed, as set by the caller. These are always the
    /// first runs, because the caller stops publishing after a failure.
    std::size_t confirmed = 0;
};

struct planned_run {
    instant time;
    std::size_t entry_index = 0; // in turn_plan::entries
};

struct turn_plan {
    instant now;
    std::vector<entry_plan> entries = {};
    std::optional<instant> other_clock = {}; // the latest entry_history::other_clock()
    std::ptrdiff_t removal_count = 0;

    /// Splits all runs into batches, ordered by time and then by the entry's line number. A batch
    /// has at most one run per entry. So if the caller stops after a batch in which the broker
    /// refused a run, no entry has a gap in its history.
    std::vector<std::vector<planned_run>> batches() const;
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

    /// Replaces the entries, which is allowed during a turn. Entries that remain keep their
    /// progress, even if they gain or lose a name. New entries start from `now` or, if
    /// `may_resume`, from the end of their history.
    void set_entries(const std::vector<entry>& entries, instant now, bool may_resume);
    void on_connected(instant now) { connected_at_ = now; }
    /// Adds `change` to the times that were passed to set_entries() and on_connected().
    void on_clock_corrected(std::chrono::seconds change);

    bool is_empty() const { return cursors_.empty(); }
    bool needs_turn(instant now) const;

    /// Returns the runs to publish and to skip at `now`. Also records in `shared` when new entries
    /// start, and which entries were removed.
    turn_plan plan(history& shared, instant now);
    /// Adds the confirmed runs to `shared`.
    void record(const turn_plan& turn, history& shared) const;
    void commit(const turn_plan& turn);

  private:
    struct cursor {
        std::shared_ptr<const entry> source;
        instant done_until;
        bool may_resume = false;
        /// True once a turn has checked the clock, so `done_until` needs no more clock corrections.
        bool has_had_turn = false;
        bool is_in_history = false; // the history has the entry's current name, times and body
        instant due_at = {};

        bool has_clock_gone_back(instant now) const { return done_until > now + clock_skew_max; }
        bool needs_turn(instant now) const {
            return !is_in_history || due_at <= now || has_clock_gone_back(now);
        }
    };

    static cursor carry_over(cursor progress, const entry& edited, instant now);
    entry_plan plan_entry(cursor& progress, entry_history& past, instant now) const;
    void forget_oldest_entries(history& shared) const;

    std::size_t catch_up_;
    instant connected_at_ = {};
    std::map<std::string, cursor> cursors_; // by entry::key
    /// Removed entries, which are kept here until the history records their removal.
    std::vector<std::shared_ptr<const entry>> removed_;
};

} // namespace taskwire::tools::schedule
