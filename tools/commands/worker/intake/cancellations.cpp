#include <commands/worker/intake/cancellations.hpp>

#include <taskwire/printable.hpp>

#include <utility>

namespace taskwire::tools::worker {

void cancellations::cancel_run::add_part(task_selection part) {
    if (part.ids)
        (names.ids ? *names.ids : names.ids.emplace()).merge(*part.ids);
    part.ids.reset();
    if (part_count++ == 0)
        filters = std::move(part);
}

std::optional<std::string> cancellations::cancel_run::select(const delivery& task,
                                                             const std::string& id) const {
    if (!filters.matches(task))
        return std::nullopt;
    if (!names.ids || names.find_id(id) != nullptr)
        return printable(id);
    return names.matches(task) ? std::optional(task_id_of(task)) : std::nullopt;
}

/// Adds the found tasks to the answer `out`. An answer can be lost, so each task is reported again
/// until `received_count` shows that `taskwire cancel` has received it.
void cancellations::cancel_run::report(std::uint64_t received_count, cancel_progress& out) {
    for (; reported_count < received_count && !unreported.empty(); ++reported_count)
        unreported.pop_front();
    for (const found_task& each : unreported)
        if (out.found.size() < cancel_progress::found_count_max)
            out.found.push_back(each);
}

cancellations::response cancellations::on_request(cancel_request request,
                                                  const std::string& worker_id,
                                                  const scheduling::scheduler& tasks,
                                                  std::size_t queue, in_flight& held,
                                                  scheduling::time_point now) {
    expire(now);
    const auto known = runs_.find(request.id);
    const std::uint64_t next_part = known == runs_.end() ? 0 : known->second.part_count;
    if (next_part < request.part_count && !has_room())
        return {{.refusal = "the selections are too large"}};
    const bool has_next_part = request.part && request.part_number == next_part && has_room();
    if (next_part == 0 && !has_next_part)
        return {};
    const std::uint64_t received_count = request.received[worker_id];
    cancel_run& run =
        runs_.try_emplace(request.id, cancel_run{.reported_count = received_count}).first->second;
    run.expires_at = now + request.lifetime;
    if (request.part && has_next_part)
        run.add_part(*std::move(request.part));
    response result{{.part_count = run.part_count}};
    if (run.part_count < request.part_count)
        return result;
    run.is_cancelling = request.mode == cancel_mode::cancel;
    const bool searches = run.is_cancelling || (request.mode == cancel_mode::find && has_next_part);
    for (const auto& [number, task] : tasks.held_tasks()) {
        using scheduling::cancel_stage;
        const auto id = task.queue() == queue ? run.select(*held.at(number).message, task.facts.id)
                                              : std::nullopt;
        if (!id)
            continue;
        const cancel_stage stage = cancel_stage_of(task);
        result.progress.leaving += stage == cancel_stage::leaving ? 1 : 0;
        result.progress.ending += stage == cancel_stage::ending ? 1 : 0;
        if (stage != cancel_stage::possible || !searches)
            continue;
        run.unreported.push_back({*id, task.is_in_progress()});
        if (run.is_cancelling)
            result.tasks.push_back(number);
    }
    result.progress.ending += result.tasks.size();
    run.report(received_count, result.progress);
    return result;
}

bool cancellations::on_delivery(const delivery& task, const std::string& id,
                                scheduling::time_point now) {
    expire(now);
    for (auto& [run_id, run] : runs_) {
        if (const auto name = run.is_cancelling ? run.select(task, id) : std::nullopt) {
            run.unreported.push_back({*name});
            return true;
        }
    }
    return false;
}

void cancellations::expire(scheduling::time_point now) {
    std::erase_if(runs_, [now](const auto& each) { return each.second.expires_at <= now; });
}

bool cancellations::has_room() const {
    constexpr std::uint64_t part_count_max = 256;
    std::uint64_t part_count = 0;
    for (const auto& [id, run] : runs_)
        part_count += run.part_count;
    return part_count < part_count_max;
}

} // namespace taskwire::tools::worker
