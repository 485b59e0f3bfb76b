// How the requests of `taskwire cancel` reach the scheduler; see tools::worker::cancellations.
#include <simulation/tasks/worker.hpp>

#include <vector>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;

namespace {

/// How long after its last request a worker cancels the selected tasks that it receives.
constexpr auto selection_lifetime = 10s;

} // namespace

void worker::request_cancel(const std::set<std::uint32_t>& selection) {
    if (!options_.has_command) // such a worker refuses the request
        return;
    self_.after(all_.latency_max, [this, selection] {
        if (!lifecycle_.is(tools::scheduling::lifecycle::phase::working))
            return;
        cancel_selection_ = selection;
        selection_expires_at_ = self_.now() + selection_lifetime;
        cancel_held_tasks();
    });
}

bool worker::is_selected_for_cancel(std::uint32_t task) const {
    return self_.now() < selection_expires_at_ && cancel_selection_.contains(task);
}

/// The scheduler gets all selected tasks, and has to skip those that it cannot cancel.
void worker::cancel_held_tasks() {
    std::vector<task_number> selected;
    for (const auto& [number, held] : scheduler_.held_tasks()) {
        const std::uint32_t task = taken_.at(number).what.task;
        if (!is_selected_for_cancel(task))
            continue;
        selected.push_back(number);
        const bool is_accepted = cancel_stage_of(held) == tools::scheduling::cancel_stage::possible;
        judge_.on_cancel_request(number, is_accepted);
        if (is_accepted)
            book_.on_cancel_accepted(task);
    }
    scheduler_.cancel_tasks(selected, self_.now());
    carry_out();
}

} // namespace taskwire::simulation::tasks
