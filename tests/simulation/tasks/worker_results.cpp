// The worker's replies and chained tasks.
#include <simulation/tasks/worker.hpp>

#include <memory>

namespace taskwire::simulation::tasks {

using tools::scheduling::publish_result;

std::shared_ptr<const tools::scheduling::run_output> worker::output_of(task_number task) const {
    const auto output = std::make_shared<tools::scheduling::run_output>();
    output->next_tasks.resize(book_.plan(taken_.at(task).what.task).chained_count);
    return output;
}

/// The queue for chained tasks refuses them while the broker is full, as the failed queue does.
void worker::send_result(const tools::scheduling::action::publish& request) {
    const tools::scheduling::outgoing& sent = request.message;
    const std::uint32_t task = taken_.at(request.task).what.task;
    const bool is_reply = sent.to == tools::scheduling::destination::reply_queue;
    check(is_reply || is_success(*sent.result), "a failed attempt publishes no task");
    const auto answer = std::make_shared<publish_result>(publish_result::forbidden);
    output_.block_until(host_.alarm_end());
    output_.call(
        [&host = host_, &book = book_, may_publish = options_.may_publish, task, sent, is_reply,
         answer] {
            if (!may_publish)
                return;
            *answer = is_reply
                          ? (book.plan(task).is_reply_refused ? publish_result::refused
                                                              : publish_result::confirmed)
                          : (host.is_full() ? publish_result::failed : publish_result::confirmed);
            if (*answer == publish_result::confirmed)
                is_reply ? book.on_replied(task, is_success(*sent.result))
                         : book.on_chained(task, sent.position);
        },
        [this, number = request.number, task, answer](bool is_answered) {
            if (!is_answered || *answer != publish_result::confirmed)
                book_.on_fault(task);
            if (!scheduler_.awaits_confirm(number))
                return;
            const publish_result result = is_answered ? *answer : publish_result::failed;
            if (result == publish_result::forbidden)
                fail(77);
            scheduler_.on_published(number, result, self_.now());
            carry_out();
        });
}

} // namespace taskwire::simulation::tasks
