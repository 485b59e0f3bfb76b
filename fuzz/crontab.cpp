#include <commands/schedule/crontab.hpp>
#include <commands/schedule/history.hpp>
#include <common/cli/usage_error.hpp>

#include "target.hpp"

namespace {

using namespace taskwire;
using namespace std::chrono_literals;
namespace schedule = tools::schedule;

void check_next_run(const schedule::recurrence& recurrence, schedule::instant start) {
    const schedule::instant next = recurrence.next(start);
    fuzz::hold(next > start, "the next run is later");
    if (next != schedule::instant::max())
        fuzz::hold(recurrence.next(next - 1s) == next &&
                       recurrence.next(start + (next - start) / 2) == next,
                   "a run does not depend on where the search starts");
}

void run(fuzz::input in) {
    schedule::instant start{1'800'000'000s + in.octet() * 48h};
    start += in.octet() * 677s;
    const std::string_view text = in.rest();
    if (const auto stored = schedule::history::decode(text)) {
        const auto again = schedule::history::decode(stored->encode());
        fuzz::hold(again && again->encode() == stored->encode(), "a history can be stored again");
    }
    try {
        std::vector<std::string> warnings;
        const auto entries = schedule::parse_crontab(text, "file", {}, warnings).entries;
        if (!entries.empty())
            check_next_run(entries.back().when, start);
    } catch (const tools::usage_error& mistake) {
        fuzz::hold(std::string_view(mistake.what()).starts_with("file:"), "a mistake has a line");
    }
}

} // namespace

const fuzz::target fuzz::fuzzed{run, 1'048'576, 256};
