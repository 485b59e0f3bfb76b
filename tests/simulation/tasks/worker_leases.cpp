#include <simulation/tasks/worker.hpp>

#include <memory>
#include <string>

namespace taskwire::simulation::tasks {

namespace action = tools::scheduling::action;

void worker::execute(const action::lease& what) {
    using step = action::lease_operation;
    const auto answer = std::make_shared<tools::scheduling::lease_answer>();
    message copy = taken_.at(what.task).what;
    copy.lease = what.queue;
    copy.turn = what.turn;
    copy.delay = what.copy.delay;
    copy.lost_runs = what.copy.lost_runs;
    copy.is_marked = true;
    if (what.operation == step::declare) {
        answer->queue = leases_.emplace_back("lease." + std::to_string(all_.roll.next()));
        book_.on_leased(copy.task, answer->queue);
    }
    const auto time = options_.scheduling.lease_time;
    output_.call(
        [=, &host = host_, by = output_.session()] {
            switch (what.operation) {
            case step::declare:
                return host.declare(answer->queue, time);
            case step::publish:
                answer->is_confirmed = host.publish(what.queue, copy);
                return;
            case step::take_oldest:
                answer->has_failed = !host.has(what.queue);
                if (!answer->has_failed)
                    answer->turn = host.take_oldest(by, what.queue, what.turn);
                return;
            case step::remove:
                for (const auto& each : what.left)
                    host.remove(each);
            }
        },
        [=, this](bool is_answered) {
            answer->has_failed = answer->has_failed || !is_answered;
            if (answer->has_failed)
                book_.on_fault(copy.task);
            scheduler_.on_lease_answer(what.lease, *answer, self_.now());
            carry_out();
        });
}

void worker::execute(const action::delete_lease& what) {
    output_.call([&host = host_, queue = what.queue] { host.remove(queue); },
                 [this, queue = what.queue](bool is_gone) {
                     scheduler_.on_lease_deleted(queue,
                                                 is_gone ? tools::scheduling::removal::done
                                                         : tools::scheduling::removal::failed,
                                                 {}, self_.now());
                     carry_out();
                 });
}

} // namespace taskwire::simulation::tasks
