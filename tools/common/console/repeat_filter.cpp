#include <common/console/repeat_filter.hpp>

#include <format>

namespace taskwire::tools {

namespace {

constexpr std::uint64_t printed_count_max = 5;
/// Limits memory use: complaints can quote the input, so the number of kinds has no natural bound.
constexpr std::size_t kind_count_max = 1000;

} // namespace

bool repeat_filter::admit(std::string_view complaint) {
    const std::size_t colon = complaint.find(": ");
    std::string kind(complaint.substr(colon == std::string_view::npos ? 0 : colon));
    std::erase_if(kind, [](char each) { return each >= '0' && each <= '9'; });
    if (log_.verbosity() >= 1 || (kinds_.size() == kind_count_max && !kinds_.contains(kind)))
        return true;
    repeats& seen = kinds_[kind];
    seen.last = complaint;
    if (++seen.count == printed_count_max + 1)
        log_.important_warning("… further repeats of a message are counted; -v lists them all");
    return seen.count <= printed_count_max;
}

void repeat_filter::report_counts() const {
    for (const auto& [kind, seen] : kinds_)
        if (seen.count > printed_count_max)
            log_.important_warning(std::format("{} more like this, of which the last is: {}",
                                               seen.count - printed_count_max, seen.last));
}

} // namespace taskwire::tools
