#include <commands/worker/runners/process_runner.hpp>

#include <commands/worker/runners/task_command.hpp>

#include <string_view>
#include <utility>

namespace taskwire::tools::worker {

process_runner::process_runner(runner_context context)
    : context_(std::move(context)), streams_(context_) {}

bool process_runner::fits_batch(const delivery& task) const {
    return can_join_batch(task, context_.options);
}

void process_runner::start(const run_request& request) {
    const auto run = std::make_shared<command_run>(
        context_, streams_, [this, slot = request.slot](const scheduling::run_result& result) {
            runs_.erase(slot);
            context_.on_ended({&slot, 1}, result);
        });
    runs_.emplace(request.slot, run);
    run->start(request);
}

void process_runner::terminate(std::size_t slot) {
    if (const auto found = runs_.find(slot); found != runs_.end())
        std::shared_ptr(found->second)->terminate();
}

void process_runner::kill() const {
    for (const auto& [slot, run] : runs_)
        run->kill();
}

std::string_view process_runner::recent_stderr(std::size_t slot) const {
    const auto found = runs_.find(slot);
    return found == runs_.end() ? "" : found->second->recent_stderr();
}

} // namespace taskwire::tools::worker
