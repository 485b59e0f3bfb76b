#include <simulation/rules.hpp>

#include <array>
#include <cstddef>

namespace taskwire::simulation {
namespace {

/// In a run of 10,000 seeds, each minimum is at least six standard deviations below the usual
/// share.
constexpr auto rule_table = std::to_array<counted_rule>({
    {"no publisher resumes before its bindings", 55},
    {"a silent queue delays only its own consumers", 7},
    {"a recovery reports each consumer once", 50},
    {"a consumer that keeps an order is not cancelled", 6},
    {"a close costs an unseen delivery no attempt", 1.8},
    {"delayed acknowledgements keep their limits", 10},
    {"a bad message fails alone", 4.8},
});
static_assert(rule_table.size() == static_cast<std::size_t>(rule::bad_message_fails_alone) + 1);

} // namespace

void rule_coverage::check(rule judged_rule, bool is_kept) {
    judged_.set(static_cast<std::size_t>(judged_rule));
    simulation::check(is_kept, rule_table[static_cast<std::size_t>(judged_rule)].text);
}

coverage rule_coverage::result() const {
    return {rule_table, judged_};
}

} // namespace taskwire::simulation
