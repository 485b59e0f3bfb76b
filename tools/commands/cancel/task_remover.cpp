#include <commands/cancel/task_remover.hpp>

#include <common/io/host_name.hpp>
#include <common/task_format/task_parser.hpp>
#include <queues/browse/unknown_outcome.hpp>

#include <taskwire/wire.hpp>

#include <ctime>
#include <utility>

namespace taskwire::tools::admin {

task_remover::task_remover(session& session, browse::queue_pass& pass, removal_plan plan,
                           std::function<void(const delivery&)> on_removed)
    : session_(session),
      pass_(pass),
      plan_(std::move(plan)),
      on_removed_(std::move(on_removed)),
      target_(session, session.pool(), plan_.failed_queue, plan_.is_unchecked),
      transfer_(pass, target_,
                {.open_target = std::bind_front(&task_remover::open_failed_queue, this),
                 .publish = std::bind_front(&task_remover::publish, this),
                 .on_moved = std::bind_front(&task_remover::on_moved, this)}) {}

std::optional<advice> task_remover::problem() const {
    if (transfer_.has_lost_acks())
        return advise_on_lost_acks(plan_.source,
                                   "cancelled tasks may still run; run the command again");
    return transfer_.problem();
}

asio::awaitable<void> task_remover::open_failed_queue() {
    co_await create_failed_queue(pass_.copies(), plan_.failed_queue);
    co_await target_.open(std::nullopt, plan_.api, plan_.queue);
}

asio::awaitable<void> task_remover::publish(const delivery& task, outcome_handler on_outcome) {
    control_channel& outlet = pass_.outlet();
    failure_note note{.attempt = attempt_of(task.properties()) - 1,
                      .error = std::string(cancelled_error),
                      .host = host_name(),
                      .failed_at_s = static_cast<std::uint64_t>(std::time(nullptr)),
                      .queue = plan_.queue,
                      .origin = origin_of(task),
                      .is_replied = wants_reply(task)};
    // A delayed task was published straight to its retry queue, but belongs to the work queue.
    if (note.origin.routing_key == plan_.source)
        note.origin.routing_key = plan_.queue;
    task_copy copy(task.properties(), note, "", outlet.login());
    if (wire::measure(copy.properties()).size <= browse::small_properties_size_max) {
        outlet.publish(plan_.failed_queue, copy.properties(), task.body(), std::move(on_outcome));
        co_return;
    }
    publish_outcome outcome =
        co_await outlet.publish(plan_.failed_queue, copy.message(), task.body());
    while (outcome.code() == errc::header_exceeds_frame_max && copy.shrink())
        outcome = co_await outlet.publish(plan_.failed_queue, copy.message(), task.body());
    on_outcome(outcome);
}

asio::awaitable<void> task_remover::on_moved(const std::vector<browse::read_task>& tasks) {
    for (const browse::read_task& each : tasks)
        if (wants_reply(each.message))
            co_await send_reply(each.message);
    co_await pass_.copies().drain();
    for (const browse::read_task& each : tasks) {
        on_removed_(each.message);
        if (each.message.redelivered() && crash_marks_of(each.message).counted != 0U &&
            plan_.source == plan_.queue)
            session_.log().warning_once(
                "a cancelled task had been delivered before; if its worker has just lost the "
                "connection, its command may still be running");
    }
}

bool task_remover::wants_reply(const delivery& task) const {
    const auto address = task.properties().reply_to.value_or("");
    return !address.empty() && (plan_.do_workers_reply || is_reply_queue(address));
}

asio::awaitable<void> task_remover::send_reply(const delivery& task) {
    const spec::basic::properties request = task.properties();
    const auto address = request.reply_to.value_or("");
    co_await pass_.copies().ready();
    const std::string id = task_id_of(task);
    const table headers =
        make_reply_headers({.task_id = id,
                            .error = cancelled_error,
                            .attempt = static_cast<std::int64_t>(attempt_of(request))});
    const spec::basic::properties properties{.headers = headers.view(),
                                             .delivery_mode = 2,
                                             .correlation_id = request.correlation_id.value_or(id)};
    pass_.copies().publish(address, properties, "", [this](const publish_outcome& outcome) {
        if (!outcome.confirmed() && outcome.what() != publish_outcome::kind::returned)
            session_.log().warning_once("a reply was not accepted, so a producer may go on "
                                        "waiting for a cancelled task");
    });
}

} // namespace taskwire::tools::admin
