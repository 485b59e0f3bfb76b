// The worker's runners: commands, long-lived children, or bodies that are written to its reader.
#include <simulation/tasks/worker.hpp>

#include <algorithm>
#include <functional>
#include <utility>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;
using tools::scheduling::run_status;
namespace action = tools::scheduling::action;

void worker::open_children() {
    for (std::size_t slot = 0; options_.stays_open && slot < options_.scheduling.slot_count; ++slot)
        children_.emplace_back(
            all_.roll, self_, options_.stumble_percent,
            long_lived_child::handlers{std::bind_front(&worker::begin_run, this, slot),
                                       std::bind_front(&worker::end_run, this, slot)});
}

void worker::execute(const action::drain& /*notice*/) {
    if (host_.has_alarm()) // a draining worker does not wait for blocked publishes
        note_fault();
    for (long_lived_child& each : children_)
        each.drain();
}

void worker::execute(const action::run& request) {
    active_run& run = runs_[request.slot] = {++last_number_, request.batch, request.lost_runs};
    run.tasks.insert(run.tasks.begin(), request.task);
    if (!options_.has_command_file)
        return end_run(request.slot, {.status = run_status::stop_worker});
    if (options_.stays_open) {
        end_judge_.on_task();
        return children_[request.slot].start_run();
    }
    if (all_.roll.chance(options_.stumble_percent)) {
        return end_run(request.slot, {.status = options_.has_command ? run_status::start_again
                                                                     : run_status::not_now});
    }
    end_judge_.on_task();
    begin_run(request.slot);
}

void worker::begin_run(std::size_t slot) {
    const active_run& run = runs_.at(slot);
    duration work{};
    for (const task_number each : run.tasks) {
        const message& task = taken_.at(each).what;
        taken_.at(each).has_run_or_copy = true;
        book_.on_begun(task.task, task.attempt, run.lost_runs);
        work = std::max(work, book_.plan(task.task).work);
    }
    if (options_.has_command) {
        return self_.after(work,
                           [this, slot, number = run.number] { on_command_end(slot, number); });
    }
    ++reader_.pending;
    unwritten_.emplace_back(slot);
    self_.after(all_.roll.between(duration{0}, duration{all_.roll.chance(80) ? 10ms : 2s}),
                [this] { on_written(); });
}

void worker::execute(const action::terminate& request) {
    const tools::scheduling::run_result killed{.status = run_status::failed, .died_of_stop = true};
    if (!options_.has_command) { // the reader may still get the body
        std::ranges::find(unwritten_, request.slot)->reset();
        return end_run(request.slot, killed);
    }
    if (options_.stays_open) {
        runs_.at(request.slot).number = ++last_number_;
        return children_[request.slot].abort_run();
    }
    self_.after(all_.roll.between(duration{0}, duration{500ms}),
                [=, this, number = runs_.at(request.slot).number = ++last_number_] {
                    if (const auto found = runs_.find(request.slot);
                        found != runs_.end() && found->second.number == number)
                        end_run(request.slot, killed);
                });
}

void worker::on_command_end(std::size_t slot, std::uint64_t run) {
    const auto found = runs_.find(slot);
    if (found == runs_.end() || found->second.number != run)
        return;
    reader_.pending += is_reader_stalled_ ? 1 : 0;
    const auto& members = found->second.tasks;
    for (const task_number each : members) {
        const message& task = taken_.at(each).what;
        const auto& plan = book_.plan(task.task);
        if (plan.is_deadly)
            return on_death_();
        if (task.attempt <= plan.failure_count)
            return end_command(slot,
                               {.status = run_status::failed, .exit_status = plan.exit_status});
    }
    if (is_reader_stalled_) {
        unread_runs_.insert(slot);
        return;
    }
    const bool asks_for_end = std::ranges::any_of(members, [this](task_number each) {
        return book_.plan(taken_.at(each).what.task).asks_for_end;
    });
    if (!asks_for_end || members.size() == 1) // a stop code leaves open how far a batch has come
        for (const task_number each : members)
            book_.on_done(taken_.at(each).what.task);
    end_command(slot, {.status = asks_for_end ? run_status::done_then_drain : run_status::done,
                       .output = output_of(members.front())});
}

void worker::end_command(std::size_t slot, const tools::scheduling::run_result& result) {
    options_.stays_open ? children_[slot].finish(result) : end_run(slot, result);
}

void worker::end_run(std::size_t slot, const tools::scheduling::run_result& result,
                     bool has_begun) {
    const std::vector<task_number> members = std::move(runs_.extract(slot).mapped().tasks);
    unread_runs_.erase(slot);
    end_judge_.on_task();
    const bool has_run =
        result.status == run_status::failed || result.status == run_status::done_then_drain;
    if ((result.died_of_stop && has_begun) || (members.size() > 1 && has_run))
        for (const task_number each : members)
            book_.on_stopped(taken_.at(each).what.task);
    judge_.on_run_ended(slot, result);
    rules_.on_run_ended(slot, result.status);
    scheduler_.on_runs_ended({&slot, 1}, result, self_.now());
    carry_out();
}

/// The reader of the worker's stdout takes one or more of the oldest bodies.
void worker::on_written() {
    if (is_reader_stalled_ && options_.may_lose_unread_bodies())
        for (const auto& [slot, each] : runs_)
            book_.on_fault(taken_.at(each.tasks.front()).what.task);
    if (is_reader_stalled_ || reader_.pending == 0)
        return;
    const auto count = all_.roll.between(1, reader_.pending);
    reader_ = {reader_.taken + count, reader_.pending - count};
    std::vector<std::size_t> written;
    for (; unwritten_.size() > reader_.pending; unwritten_.pop_front())
        if (const auto slot = unwritten_.front())
            written.push_back(*slot);
    for (const std::size_t slot : written) {
        book_.on_done(taken_.at(runs_.extract(slot).mapped().tasks.front()).what.task);
        judge_.on_run_ended(slot, {});
        rules_.on_run_ended(slot, run_status::done);
        end_judge_.on_task();
    }
    scheduler_.on_runs_ended(written, {}, self_.now());
    carry_out();
}

} // namespace taskwire::simulation::tasks
