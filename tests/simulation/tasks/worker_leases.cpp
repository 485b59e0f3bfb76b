#include <simulation/tasks/worker.hpp>

#include <memory>
#include <string>

namespace taskwire::simulation::tasks {

namespace order = tools::scheduling::order;

void worker::obey(const order::lease& what) {
    using step = order::lease::step;
    const auto answer = std::make_shared<tools::scheduling::lease_answer>();
    message copy = taken_.at(what.task).what;
    copy.lease = what.queue;
    copy.turn = what.turn;
    copy.delay = what.delay;
    copy.lost_runs = what.lost_runs;
    copy.is_marked = true;
    if (what.what == step::declare)
        answer->queue = leases_.emplace_back("lease." + std::to_string(all_.roll.next()));
    const auto time = options_.desk.lease_time;
    output_.call(
        [=, &host = host_, by = output_.session()] {
            switch (what.what) {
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
            desk_.leased(what.lease, *answer, self_.now());
            carry_out();
        });
}

void worker::obey(const order::remove& what) {
    output_.call([&host = host_, queue = what.queue] { host.remove(queue); },
                 [this, queue = what.queue](bool is_gone) {
                     desk_.removed(
                         queue, is_gone ? tools::scheduling::removal::done : tools::scheduling::removal::failed,
                         {}, self_.now());
                     carry_out();
                 });
}

} // namespace taskwire::simulation::tasks
