#include <schedule/planner.hpp>

#include <algorithm>
#include <span>

namespace taskwire::tools::schedule {

namespace {

using namespace std::chrono_literals;

/// These bound the history. Only a gap or another clock adds a range to an entry.
constexpr std::size_t range_count_max = 8;
constexpr std::size_t foreign_entry_count_max = 5000;

bool is_credible(const published_range& range, instant now) {
    return range.until <= now + clock_skew_max;
}

bool is_published(std::span<const published_range> ranges, instant run, instant now) {
    return std::ranges::any_of(ranges, [&](const published_range& each) {
        return is_credible(each, now) && each.after < run && run <= each.until;
    });
}

/// The latest end of the ranges that had started by `time`.
std::optional<instant> end_of_history(std::span<const published_range> ranges, instant time,
                                      instant now) {
    std::optional<instant> end;
    for (const published_range& each : ranges)
        if (is_credible(each, now) && each.after <= time)
            end = std::max(end.value_or(each.until), each.until);
    return end;
}

void add_range(std::vector<published_range>& ranges, published_range range) {
    if (ranges.size() >= range_count_max)
        ranges.erase(ranges.begin());
    ranges.push_back(range);
}

void add_run(std::vector<published_range>& ranges, const recurrence& when, instant run) {
    published_range range{run - 1s, run};
    const auto previous = std::ranges::find_if(
        ranges, [&](const published_range& each) { return when.next(each.until) == run; });
    if (previous != ranges.end()) {
        range.after = previous->after;
        ranges.erase(previous);
    }
    add_range(ranges, range);
}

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

void planner::set_entries(const std::vector<entry>& entries, instant now, bool may_resume) {
    std::map<std::string, cursor> cursors;
    for (const entry& each : entries) {
        const auto known = cursors_.find(each.key);
        cursor place = known != cursors_.end() ? known->second : cursor{{}, now, may_resume};
        place.source = std::make_shared<const entry>(each);
        cursors.emplace(each.key, std::move(place));
    }
    cursors_ = std::move(cursors);
}

void planner::on_clock_corrected(std::chrono::seconds change) {
    connected_at_ += change;
    for (auto& [key, place] : cursors_)
        if (place.due_at == instant{}) // all others got their time in a turn, which checks it
            place.done_until += change;
}

bool planner::needs_turn(instant now) const {
    return std::ranges::any_of(cursors_,
                               [now](const auto& each) { return each.second.needs_turn(now); });
}

turn_plan planner::plan(history& shared, instant now) {
    connected_at_ = std::min(connected_at_, now);
    turn_plan turn{now};
    for (auto& [key, place] : cursors_) {
        if (!place.needs_turn(now))
            continue;
        std::vector<published_range>& ranges = shared.ranges[key];
        if (!ranges.empty() && !is_credible(ranges.back(), now))
            turn.other_clock = ranges.back().until;
        turn.entries.push_back(plan_entry(place, ranges, now));
    }
    return turn;
}

entry_plan planner::plan_entry(cursor& place, std::vector<published_range>& ranges,
                               instant now) const {
    if (place.has_clock_gone_back(now))
        place = {place.source, now, true};
    const recurrence& when = place.source->when;
    const instant missed_until = std::max({place.done_until, connected_at_, now - lateness_max});
    const std::optional<instant> end = end_of_history(ranges, missed_until, now);
    const instant from =
        place.may_resume && end ? std::min(*end, place.done_until) : place.done_until;
    const instant start = skip_all_but(catch_up_, when, from, missed_until);

    entry_plan result{place.source};
    const instant handled = std::max(from, end.value_or(from));
    if (const std::size_t count = count_runs(when, handled, start, catch_up_max); count > 0)
        result.skipped = {when.next(handled), start, count};
    if (!end || when.next(*end) <= start)
        add_range(ranges, {start, start});
    for (instant run = when.next(start); run <= now; run = when.next(run))
        if (!is_published(ranges, run, now))
            result.runs.push_back(run);
    return result;
}

void planner::record(const turn_plan& turn, history& shared) const {
    ++shared.revision;
    for (const entry_plan& each : turn.entries)
        for (const instant run : std::span(each.runs).first(each.confirmed))
            add_run(shared.ranges[each.source->key], each.source->when, run);
    forget_oldest_entries(shared);
}

/// An entry that this scheduler lacks may be obsolete, or may belong to another scheduler.
void planner::forget_oldest_entries(history& shared) const {
    std::multimap<instant, std::string> foreign;
    for (const auto& [key, ranges] : shared.ranges)
        if (!cursors_.contains(key))
            foreign.emplace(ranges.back().until, key);
    for (; foreign.size() > foreign_entry_count_max; foreign.erase(foreign.begin()))
        shared.ranges.erase(foreign.begin()->second);
}

void planner::commit(const turn_plan& turn) {
    for (const entry_plan& each : turn.entries) {
        const auto found = cursors_.find(each.source->key);
        if (found == cursors_.end())
            continue;
        cursor& place = found->second;
        const bool is_complete = each.confirmed == each.runs.size();
        place.done_until = is_complete ? turn.now : each.runs[each.confirmed] - 1s;
        place.may_resume = false;
        place.due_at = each.source->when.next(place.done_until);
    }
}

} // namespace taskwire::tools::schedule
