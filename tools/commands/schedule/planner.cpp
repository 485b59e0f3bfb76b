#include <commands/schedule/planner.hpp>

#include <algorithm>
#include <set>
#include <span>
#include <utility>

namespace taskwire::tools::schedule {

namespace {

using namespace std::chrono_literals;

/// This bounds the history.
constexpr std::size_t foreign_entry_count_max = 5000;

/// The number of runs in (after, until], but at most `limit` + 1.
std::size_t count_runs(const recurrence& when, instant after, instant until, std::size_t limit) {
    std::size_t count = 0;
    for (instant run = when.next(after); run <= until && count <= limit; run = when.next(run))
        ++count;
    return count;
}

/// The last run in (after, until] that `kept` others follow; `after` if there is none. It bisects,
/// because an outage can have millions of runs.
instant skip_all_but(std::size_t kept, const recurrence& when, instant after, instant until) {
    if (count_runs(when, after, until, kept) <= kept)
        return after;
    instant last = until;
    while (last - after > 1s) {
        const instant middle = after + (last - after) / 2;
        (count_runs(when, middle, until, kept) > kept ? after : last) = middle;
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
    std::vector<std::size_t> last_batch(entries.size()); // of each entry, counted from 1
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
    for (const auto& [key, place] : previous)
        removed_.push_back(place.source);
}

planner::cursor planner::carry_over(cursor place, const entry& edited, instant now) {
    if (edited.times_hash != place.source->times_hash) {
        // New times start from now, unless they share a run that is still to be published.
        const instant owed = place.source->when.next(place.done_until);
        const bool is_shared = owed <= now && edited.when.next(owed - 1s) == owed;
        place.done_until = is_shared ? owed - 1s : now;
        place.may_resume = false;
    }
    if (edited.key != place.source->key || edited.unnamed_key != place.source->unnamed_key)
        place.is_in_history = false;
    place.source = std::make_shared<const entry>(edited);
    place.due_at = edited.when.next(place.done_until); // the zone's rules may have changed
    return place;
}

void planner::on_clock_corrected(std::chrono::seconds change) {
    connected_at_ += change;
    for (auto& [key, place] : cursors_)
        if (!place.has_had_turn)
            place.done_until += change;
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
    for (auto& [key, place] : cursors_) {
        if (!place.needs_turn(now))
            continue;
        entry_history past(shared, *place.source, now);
        turn.other_clock = std::max(turn.other_clock, past.other_clock());
        turn.entries.push_back(plan_entry(place, past, now));
    }
    return turn;
}

entry_plan planner::plan_entry(cursor& place, entry_history& past, instant now) const {
    if (place.has_clock_gone_back(now))
        place = {place.source, now, true};
    const recurrence& when = place.source->when;
    const instant missed_until = std::max({place.done_until, connected_at_, now - lateness_max});
    if (!place.is_in_history)
        past.on_loaded(place.done_until);
    const std::optional<instant> end = past.end(missed_until);
    const instant from =
        place.may_resume && end ? std::min(*end, place.done_until) : place.done_until;
    const instant start = skip_all_but(catch_up_, when, from, missed_until);

    entry_plan result{place.source};
    const instant handled = std::max(from, end.value_or(from));
    if (const std::size_t count = count_runs(when, handled, start, catch_up_max); count > 0)
        result.skipped = {when.next(handled), start, count};
    past.on_turn(start);
    for (instant run = when.next(start); run <= now; run = when.next(run))
        if (past.is_published(run))
            past.add_run(run); // another form of the entry may have published it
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

/// An entry that this scheduler lacks may be obsolete, or may belong to another scheduler.
void planner::forget_oldest_entries(history& shared) const {
    std::set<std::string> own;
    for (const auto& [key, place] : cursors_)
        own.insert({key, place.source->unnamed_key});
    std::multimap<instant, std::string> foreign;
    for (const auto& [key, ranges] : shared.ranges)
        if (!own.contains(key.substr(0, key.find('.'))))
            foreign.emplace(ranges.back().until, key);
    for (; foreign.size() > foreign_entry_count_max; foreign.erase(foreign.begin()))
        shared.ranges.erase(foreign.begin()->second);
}

void planner::commit(const turn_plan& turn) {
    removed_.erase(removed_.begin(), removed_.begin() + turn.removal_count);
    for (const entry_plan& each : turn.entries) {
        const auto found = cursors_.find(each.source->key);
        if (found == cursors_.end() || found->second.source != each.source)
            continue; // it was reloaded; the next turn finds these runs in the history
        cursor& place = found->second;
        const bool is_complete = each.confirmed == each.runs.size();
        place.done_until = is_complete ? turn.now : each.runs[each.confirmed] - 1s;
        place.may_resume = false;
        place.has_had_turn = true;
        place.is_in_history = true;
        place.due_at = each.source->when.next(place.done_until);
    }
}

} // namespace taskwire::tools::schedule
