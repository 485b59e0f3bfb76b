// A worker without a command: it writes the bodies to its reader.
#include <simulation/tasks/worker.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;
namespace order = tools::scheduling::order;

/// The short way, for a body of which nothing is to be said.
bool worker::pass(std::size_t channel, broker::session by, const delivery& next) {
    const message& what = next.what;
    const bool is_plain = !what.is_redelivered && !what.is_marked && !what.not_before &&
                          what.lost_runs == 0 && !all_.roll.chance(10);
    const task_number task = is_plain ? desk_.pass(channel, self_.now()) : 0;
    if (task == 0)
        return false;
    judge_.on_delivery(task, channel, what);
    judge_.on_passed(task);
    taken_.emplace(task, taken_task{what, by, next.number});
    write(task, 0);
    return true;
}

void worker::write(task_number task, std::uint64_t lost_runs) {
    book_.on_begun(taken_.at(task).what.task, 1, lost_runs);
    end_judge_.on_task();
    ++reader_.pending;
    unwritten_.push_back(task);
    self_.after(all_.roll.between(duration{0}, duration{all_.roll.chance(80) ? 10ms : 2s}),
                [this] { on_written(); });
}

/// The reader takes the oldest bodies, one at least.
void worker::on_written() {
    if (is_reader_stalled_ || reader_.pending == 0)
        return;
    const auto count = all_.roll.between(1, reader_.pending);
    std::vector<task_number> written(unwritten_.begin(),
                                     unwritten_.begin() + static_cast<std::ptrdiff_t>(count));
    unwritten_.erase(unwritten_.begin(), unwritten_.begin() + std::ssize(written));
    reader_ = {reader_.taken + count, reader_.pending - count};
    std::erase(written, forgotten);
    for (const task_number each : written) {
        book_.on_done(taken_.at(each).what.task);
        judge_.on_ended(each, {});
        end_judge_.on_task();
    }
    desk_.written(written, self_.now());
    carry_out();
}

/// The reader may still get it.
void worker::forget_body(task_number task) {
    *std::ranges::find(unwritten_, task) = forgotten;
    book_.on_stopped(taken_.at(task).what.task);
    judge_.on_ended(task, {});
    desk_.ended(task, {}, self_.now());
}

void worker::obey(const order::settle_row& what) {
    for (task_number each = what.first; each < what.first + what.count; ++each) {
        check(taken_.contains(each), "a row has only deliveries that are held");
        see_and_obey(order::settle{each});
        see_and_obey(order::forget{each});
    }
}

} // namespace taskwire::simulation::tasks
