#include <common/cli/nearest_name.hpp>

#include <algorithm>
#include <numeric>
#include <utility>

namespace taskwire::tools {

namespace {

constexpr std::size_t beginning_size_min = 3;

/// What other tools call our subcommands, actions and options.
constexpr std::pair<std::string_view, std::string_view> synonyms[] = {
    {"publish", "producer"}, {"send", "producer"},
    {"consume", "worker"},   {"list", "ls"},
    {"delete", "rm"},        {"remove", "rm"},
    {"concurrency", "jobs"}, {"exit-on-empty", "exit-when-empty"}};

/// How many letters must be inserted, deleted, replaced, or exchanged with the next one.
/// Source: optimal string alignment distance.
std::size_t distance(std::string_view from, std::string_view to) {
    std::vector<std::size_t> before_last;
    std::vector<std::size_t> last(to.size() + 1);
    std::iota(last.begin(), last.end(), std::size_t{0});
    for (std::size_t i = 1; i <= from.size(); ++i) {
        std::vector<std::size_t> row(to.size() + 1, i);
        for (std::size_t j = 1; j <= to.size(); ++j) {
            const std::size_t replaced = last[j - 1] + (from[i - 1] == to[j - 1] ? 0 : 1);
            row[j] = std::min({last[j] + 1, row[j - 1] + 1, replaced});
            if (i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1])
                row[j] = std::min(row[j], before_last[j - 2] + 1);
        }
        before_last = std::exchange(last, std::move(row));
    }
    return last.back();
}

bool is_synonym(std::string_view typed, std::string_view name) {
    return std::ranges::count(synonyms, std::pair{typed, name}) > 0;
}

} // namespace

bool is_surely_meant(std::string_view typed, std::string_view name) {
    if (name.starts_with(typed))
        return name.find('-', typed.size()) == std::string_view::npos;
    // `stop` is no misspelling of `top`.
    return is_synonym(typed, name) ||
           (typed.size() > 3 && typed.substr(1) != name && distance(typed, name) == 1);
}

std::string nearest_name(std::string_view typed, const std::vector<std::string>& names) {
    for (const std::string& name : names)
        if (is_synonym(typed, name))
            return name;
    // Of a short word, two letters are too much.
    std::size_t least = typed.size() < 5 ? 2 : 3;
    std::string result;
    for (const std::string& name : names) {
        const bool is_beginning = typed.size() >= beginning_size_min && name.starts_with(typed);
        const std::size_t here = is_beginning ? 1 : distance(typed, name);
        if (here == least)
            result.clear();
        if (here < least) {
            least = here;
            result = name;
        }
    }
    return result;
}

} // namespace taskwire::tools
