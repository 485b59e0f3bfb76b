#include <commands/schedule/planner.hpp>

#include <algorithm>
#include <set>
#include <span>
#include <utility>

namespace taskwire::tools::schedule {

namespace {

using namespace std::chrono_literals;

/// The history keeps at most this many keys for entries that are not in this scheduler's schedule.
constexpr std::size_t foreign_entry_count_max = 5000;

/// The number of runs in (after, until], but at most `limit` + 1.
std::size_t count_runs(const recurrence& rule, instant after, instant until, std::size_t limit) {
    std::size_t count = 0;
    for (instant run = rule.next(after); run <= until && count <= limit; run = rule.next(run))
        ++count;
    return count;
}

/// Returns the last run to skip so that exactly `kept` runs in (after, until] remain, or `after` if
/// no run has to be skipped. The search bisects, because an outage can span millions of runs.
instant skip_all_but(std::size_t kept, const recurrence& rule, instant after, instant until) {
    if (count_runs(rule, after, until, kept) <= kept)
        return after;
    instant last = until;
    while (last - after > 1s) {
        const instant middle = after + (last - after) / 2;
        (count_runs(rule, middle, until, kept) > kept ? after : last) = middle;
    }
    return last;
}

} // namespace

std::vector<std::vector<planned_run>> turn_plan::batches() const {
    std::multimap<std::pair<instant, std::size_t>, planned_run> ordered;
    for (std::size_t index = 0; index < entries.size(); ++index)
        for (const instant time : entries[index].runs)
            ordered.emplace(std::pair(time, entries[index].source->line), planned_run{time, index});
    std::vector<std::vector<planned_run>> result;
    // For each entry, the number of the batch that has its latest run, counted from 1.
    std::vector<std::size_t> last_batch(entries.size());
    for (const auto& [order, run] : ordered) {
        if (last_batch[run.entry_index] == result.size())
            result.emplace_back();
        result.back().push_back(run);
        last_batch[run.entry_index] = result.size();
    }
    return result;
}

void planner::set_entries(const std::vector<entry>& entries, instant now, bool may_resume) {
    std::map<std::string, cursor> previous = std::exchange(cursors_, {});
    for (const entry& each : entries)
        if (const auto known = previous.extract(each.key))
            cursors_.emplace(each.key, carry_over(known.mapped(), each, now));
    for (const entry& each : entries) {
        if (cursors_.contains(each.key))
            continue;
        const auto known = std::ranges::find_if(previous, [&each](const auto& old) {
            return old.first == each.unnamed_key || old.second.source->unnamed_key == each.key;
        });
        cursors_.emplace(each.key,
                         known != previous.end()
                             ? carry_over(previous.extract(known).mapped(), each, now)
                             : cursor{std::make_shared<const entry>(each), now, may_resume});
    }
    for (const auto& [key, progress] : previous)
        removed_.push_back(progress.source);
}

planner::cursor planner::carry_over(cursor progress, const entry& edited, instant now) {
    if (edited.times_hash != progress.source->times_hash) {
        // The edited times apply from now. But if the entry's next unpublished run is already due
        // and also matches the edited times, that run is still published.
        const instant owed = progress.source->when.next(progress.done_until);
        const bool is_shared = owed <= now && edited.when.next(owed - 1s) == owed;
        progress.done_until = is_shared ? owed - 1s : now;
        progress.may_resume = false;
    }
    if (edited.key != progress.source->key || edited.unnamed_key != progress.source->unnamed_key)
        progress.is_in_history = false;
    progress.source = std::make_shared<const entry>(edited);
    progress.due_at = edited.when.next(progress.done_until); // the zone's rules may have changed
    return progress;
}

void planner::on_clock_corrected(std::chrono::seconds change) {
    connected_at_ += change;
    for (auto& [key, progress] : cursors_)
        if (!progress.has_had_turn)
            progress.done_until += change;
}

bool planner::needs_turn(instant now) const {
    return !removed_.empty() || std::ranges::any_of(cursors_, [now](const auto& each) {
        return each.second.needs_turn(now);
    });
}

turn_plan planner::plan(history& shared, instant now) {
    connected_at_ = std::min(connected_at_, now);
    turn_plan turn{now};
    turn.removal_count = std::ssize(removed_);
    for (const auto& each : removed_)
        entry_history(shared, *each, now).on_removed();
    for (auto& [key, progress] : cursors_) {
        if (!progress.needs_turn(now))
            continue;
        entry_history past(shared, *progress.source, now);
        turn.other_clock = std::max(turn.other_clock, past.other_clock());
        turn.entries.push_back(plan_entry(progress, past, now));
    }
    return turn;
}

entry_plan planner::plan_entry(cursor& progress, entry_history& past, instant now) const {
    if (progress.has_clock_gone_back(now))
        progress = {progress.source, now, true};
    const recurrence& rule = progress.source->when;
    const instant missed_until = std::max({progress.done_until, connected_at_, now - lateness_max});
    if (!progress.is_in_history)
        past.on_loaded(progress.done_until);
    const std::optional<instant> end = past.end(missed_until);
    const instant resume_point =
        progress.may_resume && end ? std::min(*end, progress.done_until) : progress.done_until;
    const instant start = skip_all_but(catch_up_, rule, resume_point, missed_until);

    entry_plan result{progress.source};
    const instant handled = std::max(resume_point, end.value_or(resume_point));
    if (const std::size_t count = count_runs(rule, handled, start, catch_up_max); count > 0)
        result.skipped = {rule.next(handled), start, count};
    past.on_turn(start);
    for (instant run = rule.next(start); run <= now; run = rule.next(run))
        if (past.is_published(run))
            // The run may be recorded under only one of `key` and `unnamed_key`; add it to both.
            past.add_run(run);
        else
            result.runs.push_back(run);
    return result;
}

void planner::record(const turn_plan& turn, history& shared) const {
    ++shared.revision;
    for (const entry_plan& each : turn.entries)
        for (const instant run : std::span(each.runs).first(each.confirmed))
            entry_history(shared, *each.source, turn.now).add_run(run);
    forget_oldest_entries(shared);
}

/// Drops the oldest history keys of entries that are not in this scheduler's schedule, but only
/// above foreign_entry_count_max. Such an entry may be obsolete, or may belong to another
/// scheduler.
void planner::forget_oldest_entries(history& shared) const {
    std::set<std::string> own_keys;
    for (const auto& [key, progress] : cursors_)
        own_keys.insert({key, progress.source->unnamed_key});
    std::multimap<instant, std::string> foreign_keys;
    for (const auto& [key, ranges] : shared.ranges)
        if (!own_keys.contains(key.substr(0, key.find('.'))))
            foreign_keys.emplace(ranges.back().until, key);
    for (; foreign_keys.size() > foreign_entry_count_max; foreign_keys.erase(foreign_keys.begin()))
        shared.ranges.erase(foreign_keys.begin()->second);
}

void planner::commit(const turn_plan& turn) {
    removed_.erase(removed_.begin(), removed_.begin() + turn.removal_count);
    for (const entry_plan& each : turn.entries) {
        const auto found = cursors_.find(each.source->key);
        if (found == cursors_.end() || found->second.source != each.source)
            // The entry was reloaded during the turn. The next turn finds its runs in the history.
            continue;
        cursor& progress = found->second;
        const bool is_complete = each.confirmed == each.runs.size();
        progress.done_until = is_complete ? turn.now : each.runs[each.confirmed] - 1s;
        progress.may_resume = false;
        progress.has_had_turn = true;
        progress.is_in_history = true;
        progress.due_at = each.source->when.next(progress.done_until);
    }
}

} // namespace taskwire::tools::schedule
