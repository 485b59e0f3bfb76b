#include <commands/schedule/entry_history.hpp>

#include <algorithm>

namespace taskwire::tools::schedule {

namespace {

/// The most ranges that a key keeps, which bounds the size of the history. An entry needs another
/// range only after a gap in its runs, or when a scheduler has a different clock.
constexpr std::size_t range_count_max = 8;

// Key suffixes for facts other than runs (see entry_history). docs/task-format.md describes each.
constexpr const char* removed_note = ".removed";
constexpr const char* since_note = ".since";
constexpr const char* loaded_note = ".loaded.";
constexpr const char* served_note = ".served.";

} // namespace

bool entry_history::is_published(instant run) const {
    return contains(source_.key, run) ||
           (contains(source_.unnamed_key, run) && !contains(copies_key(), run));
}

std::optional<instant> entry_history::last_run() const {
    std::optional<instant> last;
    for (const std::string& key : {source_.key, source_.unnamed_key})
        for (const published_range& each : ranges_of(key))
            if (each.after < each.until && each.until > last && is_published(each.until))
                last = each.until;
    return last;
}

std::optional<instant> entry_history::end(instant time) const {
    const std::string& key = leading_key();
    return std::max(
        {end_of(key, time), end_of(key + since_note), end_of(source_.key + since_note)});
}

bool entry_history::is_scheduled() const {
    const std::string& key = leading_key();
    const bool has_same_times = key == source_.unnamed_key ||
                                shared_.ranges.contains(times_key(loaded_note)) ||
                                shared_.ranges.contains(times_key(served_note));
    return has_same_times && end_of(key) > end_of(key + removed_note);
}

std::optional<instant> entry_history::other_clock() const {
    const auto ranges = ranges_of(source_.key);
    if (ranges.empty() || is_credible(ranges.back()))
        return std::nullopt;
    return ranges.back().until;
}

void entry_history::on_loaded(instant time) {
    if (end() && !is_scheduled())
        set_note(source_.key + since_note, time);
    if (!source_.name.empty()) {
        erase_notes(source_.key + loaded_note);
        set_note(times_key(loaded_note), time);
    }
}

void entry_history::on_turn(instant start) {
    erase_notes(source_.key + removed_note);
    skip_to(source_.key, start);
    if (source_.name.empty())
        return;
    erase_notes(source_.unnamed_key + removed_note);
    skip_to(source_.unnamed_key, start);
    skip_to(copies_key(), start);
    erase_notes(source_.key + served_note);
    if (!shared_.ranges.contains(times_key(loaded_note)))
        set_note(times_key(served_note), now_);
}

void entry_history::on_removed() {
    for (const std::string& key : {source_.key, source_.unnamed_key})
        set_note(key + removed_note, end_of(key).value_or(now_));
}

void entry_history::add_run(instant run) {
    add_run(source_.key, run);
    if (!source_.name.empty() && add_run(source_.unnamed_key, run))
        add_run(copies_key(), run);
}

// --- keys

/// Returns `key` or `unnamed_key`, depending on whether the entry was last scheduled with or
/// without its name.
const std::string& entry_history::leading_key() const {
    const std::optional<instant> unnamed_end = end_of(source_.unnamed_key);
    const bool was_unnamed =
        unnamed_end > end_of(copies_key()) && unnamed_end > end_of(source_.key);
    return was_unnamed ? source_.unnamed_key : source_.key;
}

/// The key that records which runs under `unnamed_key` came from named entries. Without this
/// record, two entries that differ only in their names would suppress each other's runs.
std::string entry_history::copies_key() const {
    return source_.unnamed_key + ".named";
}

std::string entry_history::times_key(const char* suffix) const {
    return source_.key + suffix + source_.times_hash;
}

// --- ranges

std::span<const published_range> entry_history::ranges_of(const std::string& key) const {
    const auto found = shared_.ranges.find(key);
    if (found == shared_.ranges.end())
        return {};
    return found->second;
}

bool entry_history::is_credible(const published_range& range) const {
    return range.until <= now_ + clock_skew_max;
}

bool entry_history::contains(const std::string& key, instant run) const {
    return std::ranges::any_of(ranges_of(key), [&](const published_range& each) {
        return is_credible(each) && each.after < run && run <= each.until;
    });
}

std::optional<instant> entry_history::end_of(const std::string& key, instant time) const {
    std::optional<instant> latest;
    for (const published_range& each : ranges_of(key))
        if (is_credible(each) && each.after <= time && each.until > latest)
            latest = each.until;
    return latest;
}

void entry_history::add_range(const std::string& key, published_range range) {
    std::vector<published_range>& ranges = shared_.ranges[key];
    if (ranges.size() >= range_count_max)
        ranges.erase(ranges.begin());
    ranges.push_back(range);
}

/// Records `run` under `key`. Returns false if the run was already recorded there.
bool entry_history::add_run(const std::string& key, instant run) {
    if (contains(key, run))
        return false;
    std::vector<published_range>& ranges = shared_.ranges[key];
    published_range range{run - std::chrono::seconds{1}, run};
    const auto previous = std::ranges::find_if(
        ranges, [&](const published_range& each) { return source_.when.next(each.until) == run; });
    if (previous != ranges.end()) {
        range.after = previous->after;
        ranges.erase(previous);
    }
    add_range(key, range);
    return true;
}

void entry_history::skip_to(const std::string& key, instant start) {
    const std::optional<instant> reached = end_of(key, start);
    if (!reached || source_.when.next(*reached) <= start)
        add_range(key, {start, start});
}

void entry_history::set_note(const std::string& key, instant time) {
    shared_.ranges[key] = {{time, time}};
}

void entry_history::erase_notes(const std::string& prefix) {
    auto note = shared_.ranges.lower_bound(prefix);
    while (note != shared_.ranges.end() && note->first.starts_with(prefix))
        note = shared_.ranges.erase(note);
}

} // namespace taskwire::tools::schedule
