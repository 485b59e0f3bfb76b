#include <commands/cancel/task_remover.hpp>

#include <common/io/host_name.hpp>
#include <common/task_format/task_parser.hpp>
#include <queues/browse/unknown_outcome.hpp>

#include <taskwire/wire.hpp>

#include <fmt/format.h>

#include <ctime>

namespace taskwire::tools::admin {

asio::awaitable<void> task_remover::copy_to_failed_queue(std::shared_ptr<browse::read_task> task) {
    control_channel& outlet = pass_.copies();
    co_await outlet.ready();
    const delivery& message = task->message;
    failure_note note{.attempt = attempt_of(message.properties()) - 1,
                      .error = std::string(cancelled_error),
                      .host = host_name(),
                      .failed_at_s = static_cast<std::uint64_t>(std::time(nullptr)),
                      .queue = plan_.queue,
                      .origin = origin_of(message)};
    // A delayed task was published straight to its retry queue, but belongs to the work queue.
    if (note.origin.routing_key == plan_.source)
        note.origin.routing_key = plan_.queue;
    task_copy copy(message.properties(), note, "", outlet.login());
    if (wire::measure(copy.properties()).size <= browse::small_properties_size_max) {
        outlet.publish(plan_.failed_queue, copy.properties(), message.body(),
                       [this, task](const publish_outcome& outcome) { on_copied(*task, outcome); });
        co_return;
    }
    publish_outcome outcome =
        co_await outlet.publish(plan_.failed_queue, copy.message(), message.body());
    while (outcome.code() == errc::header_exceeds_frame_max && copy.shrink())
        outcome = co_await outlet.publish(plan_.failed_queue, copy.message(), message.body());
    on_copied(*task, outcome);
}

void task_remover::on_copied(browse::read_task& task, const publish_outcome& outcome) {
    if (outcome.confirmed())
        return copied_.push_back(std::move(task));
    pass_.keep(std::move(task));
    if (outcome.code() == reply_code::access_refused)
        problem_ = advise(outcome.code(), outcome.text(), session_.context(plan_.failed_queue));
    else if (!problem_)
        problem_ = {fmt::format("'{}' did not accept a task: {} ({})", plan_.failed_queue,
                                to_string(outcome.what()), outcome.text()),
                    "it may be full or unavailable; the remaining tasks were not cancelled",
                    exit_code::temporary};
}

asio::awaitable<void> task_remover::settle() {
    co_await pass_.copies().drain();
    const std::vector<browse::read_task> tasks = std::exchange(copied_, {});
    for (const browse::read_task& each : tasks)
        co_await send_reply(each.message);
    co_await pass_.copies().drain();
    for (const browse::read_task& each : tasks) {
        on_removed_(each.message);
        if (each.message.redelivered() && crash_marks_of(each.message).counted != 0U &&
            plan_.source == plan_.queue)
            session_.log().warning_once(
                "a cancelled task had been delivered before; if its worker has just lost the "
                "connection, its command may still be running");
        pass_.reader().acknowledge(each.where, [this](settle_result result) {
            if (result != settle_result::sent)
                problem_ = advise_on_lost_acks(
                    plan_.source, "cancelled tasks may still run; run the command again");
        });
    }
}

asio::awaitable<void> task_remover::send_reply(const delivery& task) {
    const spec::basic::properties request = task.properties();
    const std::string_view address = request.reply_to.value_or("");
    if (address.empty() || (!plan_.do_workers_reply && !is_reply_queue(address)))
        co_return;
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
