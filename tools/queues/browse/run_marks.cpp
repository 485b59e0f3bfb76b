#include <queues/browse/run_marks.hpp>

#include <common/task_format/format.hpp>
#include <common/task_format/task_parser.hpp>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstddef>

namespace taskwire::tools::browse {

namespace {

constexpr std::size_t mark_size = 12; // the last group of a UUID: 48 random bits
constexpr std::size_t mark_count_max = 3;
constexpr char time_separator = '@';

std::int64_t ms_since_1970() {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return std::chrono::floor<std::chrono::milliseconds>(now).count();
}

void prepend(table& headers, const std::string& mark, const std::string& time_suffix) {
    std::string_view older = seen_by_of(headers.view());
    older = older.substr(0, std::min(older.find(time_separator), (mark_count_max - 1) * mark_size));
    const std::string marks = mark + std::string(older) + time_suffix;
    headers.erase(seen_by_header);
    headers.append(seen_by_header, marks);
}

} // namespace

run_marks::run_marks() : started_at_ms_(ms_since_1970()) {
    uuid_source ids;
    for (std::string* mark : {&kept_, &retried_}) {
        const std::string id = ids.next();
        *mark = id.substr(id.size() - mark_size);
    }
}

void run_marks::mark_kept(table& headers) const {
    prepend(headers, kept_, time_separator + std::to_string(ms_since_1970()));
}

/// Unlike mark_kept(), adds no timestamp. The timestamp reveals two passes over the same queue, and
/// a retried task goes to a queue that this pass does not read.
void run_marks::mark_retried(table& headers) const {
    prepend(headers, retried_, "");
}

run_marks::origin run_marks::origin_of(table_view headers) const {
    const std::string_view marks = seen_by_of(headers);
    if (marks.starts_with(kept_))
        return origin::kept;
    if (marks.starts_with(retried_))
        return origin::retried;
    const bool has_ours = marks.contains(kept_) || marks.contains(retried_);
    return has_ours ? origin::recopied : origin::unseen;
}

bool run_marks::is_from_overlapping_run(table_view headers) const {
    const std::string_view marks = seen_by_of(headers);
    const origin source = origin_of(headers);
    const std::size_t separator = marks.find(time_separator);
    if (source != origin::unseen || separator == std::string_view::npos)
        return source == origin::recopied;
    std::int64_t marked_at_ms = 0;
    std::from_chars(marks.data() + separator + 1, marks.data() + marks.size(), marked_at_ms);
    return started_at_ms_ < marked_at_ms && marked_at_ms <= ms_since_1970();
}

} // namespace taskwire::tools::browse
