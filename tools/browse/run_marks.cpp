#include <browse/run_marks.hpp>

#include <task_format/format.hpp>
#include <task_format/task_parser.hpp>

#include <cstddef>

namespace taskwire::tools::browse {

namespace {

constexpr std::size_t mark_size = 12; // the last group of a UUID: 48 random bits
constexpr std::size_t mark_count_max = 3;

void prepend(table& headers, const std::string& mark) {
    const std::string_view older =
        seen_by_of(headers.view()).substr(0, (mark_count_max - 1) * mark_size);
    const std::string marks = mark + std::string(older);
    headers.erase(seen_by_header);
    headers.append(seen_by_header, marks);
}

} // namespace

run_marks::run_marks() {
    uuid_source ids;
    for (std::string* mark : {&kept_, &retried_}) {
        const std::string id = ids.next();
        *mark = id.substr(id.size() - mark_size);
    }
}

void run_marks::mark_kept(table& headers) const {
    prepend(headers, kept_);
}

void run_marks::mark_retried(table& headers) const {
    prepend(headers, retried_);
}

run_marks::origin run_marks::origin_of(table_view headers) const {
    const std::string_view marks = seen_by_of(headers);
    if (marks.starts_with(kept_))
        return origin::kept;
    if (marks.starts_with(retried_))
        return origin::retried;
    const bool has_ours = marks.find(kept_) != std::string_view::npos ||
                          marks.find(retried_) != std::string_view::npos;
    return has_ours ? origin::recopied : origin::unseen;
}

} // namespace taskwire::tools::browse
