#include <commands/failed/error_summary.hpp>

#include <common/console/text_table.hpp>
#include <common/units/number.hpp>

#include <taskwire/printable.hpp>

#include <algorithm>
#include <tuple>
#include <vector>

namespace taskwire::tools::failed {

namespace {

constexpr std::size_t cause_count_max = 10'000;
constexpr std::size_t shown_cause_count_max = 10;
constexpr std::size_t cause_size_max = 200;

/// Replaces the words that vary from task to task with `*`. The part before the first colon, such
/// as "exit status 3", is kept because the worker wrote it, not the command.
std::string pattern_of(std::string_view error) {
    const std::size_t own_size = std::min(error.find(": "), error.size());
    std::string result(error.substr(0, own_size));
    for (error.remove_prefix(own_size); !error.empty();) {
        const std::string_view word = error.substr(0, error.find(' '));
        const bool varies = word.find_first_of("0123456789/@") != std::string_view::npos ||
                            word.find_first_of("'\"`") == 0;
        result.append(varies ? "*" : word).append(word.size() < error.size() ? " " : "");
        error.remove_prefix(std::min(word.size() + 1, error.size()));
    }
    return result;
}

std::string_view summarized(std::string_view error) {
    return error.empty() ? "(no error is recorded)" : error.substr(0, cause_size_max);
}

} // namespace

bool is_printed_as(std::string_view error, std::string_view text) {
    if (error.empty())
        return text == summarized(error);
    return printable(error).contains(text) ||
           printable(pattern_of(summarized(error))).contains(text);
}

void error_summary::add(std::string_view error) {
    ++count_;
    error = summarized(error);
    std::string pattern = pattern_of(error);
    if (causes_.size() == cause_count_max && !causes_.contains(pattern))
        return;
    auto& [key, found] =
        *causes_.try_emplace(std::move(pattern), cause{0, std::string(error)}).first;
    ++found.count;
    if (found.text != error)
        found.text = key;
}

std::string error_summary::render(std::size_t width_max) const {
    std::vector<const cause*> sorted;
    sorted.reserve(causes_.size());
    for (const auto& [pattern, each] : causes_)
        sorted.push_back(&each);
    std::ranges::sort(sorted, [](const cause* a, const cause* b) {
        return std::tie(b->count, a->text) < std::tie(a->count, b->text);
    });
    sorted.resize(std::min(sorted.size(), shown_cause_count_max));
    std::vector<text_row> rows{{"TASKS", "ERROR"}};
    std::uint64_t rest = count_;
    for (const cause* each : sorted) {
        rows.push_back({grouped(each->count), printable(each->text)});
        rest -= each->count;
    }
    if (rest > 0)
        rows.push_back({grouped(rest), "(other errors)"});
    return join_lines(align_rows(rows, "><"), width_max);
}

} // namespace taskwire::tools::failed
