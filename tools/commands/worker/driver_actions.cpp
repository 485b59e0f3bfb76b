#include <commands/worker/driver.hpp>

#include <commands/worker/report/event_text.hpp>
#include <common/io/escalate.hpp>

#include <asio/co_spawn.hpp>

#include <algorithm>
#include <cassert>
#include <exception>
#include <utility>
#include <variant>

namespace taskwire::tools::worker {

using scheduling::scheduler;
namespace action = scheduling::action;

/// Executing an action can call the scheduler, and so re-enter this function. The outermost call
/// executes all actions.
void driver::execute_actions() {
    if (std::exchange(is_executing_, true))
        return;
    while (const auto next = scheduler_.next_action()) {
        if (log_.verbosity() > 1 && !std::holds_alternative<scheduling::task_event>(*next))
            log_.trace(describe(*next));
        std::visit([this](const auto& each) { execute(each); }, *next);
    }
    is_executing_ = false;
    // During a drain, acknowledgements wait for the outstanding confirms, so that the tasks that
    // are handed back share one acknowledgement. A channel that closes may lose all but its first
    // 32 acknowledgements. Source: RabbitMQ, rabbit_fifo_client.erl, settle/3.
    if (!scheduler_.is_draining() || !scheduler_.awaits_any_confirm() || acks_.has_urgent())
        acks_.flush();
    alarm_.ring_by(scheduler_.deadline(), [this] { call(&scheduler::on_deadline); });
    for (const auto& each : std::exchange(waiters_, {}))
        each->now();
    report_.on_scheduled();
    if (scheduler_.is_idle())
        report_.on_idle();
}

template <class Result, class Function>
void driver::spawn(asio::awaitable<Result> work, Function on_result) {
    asio::co_spawn(
        strand_, std::move(work),
        [on_result = std::move(on_result)](const std::exception_ptr& fault, const Result& result) {
            escalate(fault);
            on_result(result);
        });
}

// --- taking tasks

void driver::execute(const action::subscribe& request) {
    queue_consumer& subscriber = consumer_for(request);
    subscriber.subscribe(request.prefetch);
    if (is_started_)
        asio::co_spawn(strand_, subscriber.run(), escalate);
}

void driver::execute(const action::cancel& request) {
    consumers_.at(request.consumer).cancel(request.awaits_quiet);
}

void driver::execute(const action::poll& request) {
    spawn(fetchers_[request.queue].poll(), [this, request](const auto& counts) {
        check_fetch_channels();
        call(&scheduler::on_polled, request.queue, counts);
    });
}

void driver::execute(const action::fetch& request) {
    spawn(fetchers_[request.queue].fetch(request), [this, request](const auto& ready) {
        if (!ready)
            check_fetch_channels();
        call(&scheduler::on_fetched, request, ready);
    });
}

void driver::execute(const action::drain& /*request*/) {
    for (auto& [number, each] : consumers_)
        each.on_draining();
    if_long_lived(runner_, [](auto& each) { each.drain(); });
}

// --- running tasks

void driver::execute(const action::run& request) {
    run_tasks_.assign(1, &held_.at(request.task));
    for (const scheduling::delivery_number each : request.batch)
        run_tasks_.push_back(&held_.at(each));
    const std::size_t other_bytes = held_.bytes() - run_tasks_.front()->message->size();
    // Do not run the task now if the buffer is over its limit. That happens when the consumer could
    // not wait for space any longer.
    if (traits_.buffer_limit && other_bytes >= *traits_.buffer_limit) {
        return scheduler_.on_runs_ended({&request.slot, 1},
                                        {.status = scheduling::run_status::not_now}, clock::now());
    }
    std::visit([&](auto& each) { each.start({request.slot, run_tasks_, request.is_again}); },
               runner_);
}

void driver::execute(const action::terminate& request) {
    std::visit([&](auto& each) { each.terminate(request.slot); }, runner_);
}

// --- finishing tasks

void driver::execute(const action::publish& request) {
    const held_delivery& task = held_.at(request.task);
    work_queue& queue = queues_[task.from.queue];
    spawn(request.message.result ? queue.results.publish(request.message, task.message, task.id)
                                 : queue.copies.publish(request.message, task.message, task.id),
          [this, number = request.number](scheduling::publish_result result) {
              if (result == scheduling::publish_result::confirmed)
                  watchdog_.on_confirm();
              call(&scheduler::on_published, number, result);
          });
}

void driver::execute(const action::lease& request) {
    const held_delivery& task = held_.at(request.task);
    spawn(lease_step(request, task.from.queue, task.message, task.id),
          [this, lease = request.lease](const scheduling::lease_answer& answer) {
              call(&scheduler::on_lease_answer, lease, answer);
          });
}

asio::awaitable<scheduling::lease_answer> driver::lease_step(action::lease request,
                                                             std::size_t queue,
                                                             std::shared_ptr<const delivery> task,
                                                             std::string id) {
    if (request.operation == action::lease_operation::declare && queues_.size() == 1)
        co_await report_.complete_traits(queue);
    co_return co_await queues_[queue].leases.execute(request, task, id);
}

void driver::execute(const action::delete_lease& request) {
    using scheduling::removal;
    const auto owner = std::ranges::find_if(
        queues_, [&](const work_queue& each) { return is_lease_of(each.name, request.queue); });
    assert(owner != queues_.end());
    spawn(owner->leases.remove(request.queue), [this, queue = request.queue](
                                                   const std::optional<error>& fault) {
        const bool is_refused = fault && fault->code() == reply_code::access_refused;
        const removal result = !fault       ? removal::done
                               : is_refused ? removal::refused
                                            : removal::failed;
        call(&scheduler::on_lease_deleted, queue, result, std::string(fault ? fault->what() : ""));
    });
}

} // namespace taskwire::tools::worker
