#include <taskwire/work_queue.hpp>

#include <algorithm>
#include <functional>

#include <taskwire/detail/blocking/blocking_member.hpp>

namespace taskwire::detail {

/// Shared by a `pending` and the callback of its operation. Needs the loop's lock.
struct blocking_task {
    void cancel() {
        if (has_ended)
            return;
        core->cancel(operation);
        // Replace Asio's operation_aborted, which users of the blocking API cannot name.
        fault = failure_with(make_error_code(std::errc::operation_canceled), reason_of(fault).text);
    }

    work_queue_core* core = nullptr;
    operation_id operation = next_operation();
    bool has_ended = false;
    failure fault;
    task_result result;
    std::unique_ptr<failure_notice> notice;
    waiters<> waiting;
};

} // namespace taskwire::detail

namespace taskwire::blocking {
namespace {

/// The core enforces a task's timeout, because only the core can report whether the task was
/// submitted. So the blocking waits have no time limit, and keep only the stop token.
wait_limit token_of(const wait_limit& limit) {
    return {wait_limit::no_limit, limit.token()};
}

/// Waits until a task has ended. A stop request on the token cancels the task's operation.
template <class Result>
Result finish(const pending<Result>& task, const wait_limit& limit) {
    if (limit.token().stop_possible() && !task.wait_for(token_of(limit)))
        task.cancel();
    return task.get();
}

} // namespace

template <class Result>
Result pending<Result>::get(const timeout& within) const {
    detail::blocking_call locked{queue_, within, wait_limit::no_limit};
    const auto task = task_; // a global handle may be destroyed during the wait
    locked.linger();
    if (!task->has_ended)
        locked.demand("a task", task->waiting,
                      std::bind_front(&detail::waiters<>::add, &task->waiting));
    if (task->notice)
        task->notice->mark_read();
    if (task->fault)
        throw error{task->fault};
    if constexpr (std::same_as<Result, task_result>)
        return task->result;
    else
        return task->result.id();
}

template <class Result>
bool pending<Result>::is_ready() const {
    const detail::blocking_call locked{queue_};
    return task_->has_ended;
}

template <class Result>
bool pending<Result>::wait_for(const timeout& longest) const {
    detail::blocking_call locked{queue_, longest, wait_limit::no_limit};
    const auto task = task_;
    if (!task->has_ended)
        locked.await(task->waiting, std::bind_front(&detail::waiters<>::add, &task->waiting),
                     [](const failure&) {});
    return task->has_ended;
}

template <class Result>
void pending<Result>::cancel() const {
    const detail::blocking_call locked{queue_};
    task_->cancel();
}

template class pending<std::string>;
template class pending<task_result>;

struct work_queue::state : detail::blocking_member<detail::work_queue_core> {
    using blocking_member::blocking_member;

    /// Nobody can get the result of a call any more.
    ~state() {
        const detail::shared_loop::visit locked{context->loop};
        core().detach_calls();
    }
};

work_queue work_queue::open(const client& on, std::string_view name,
                            const work_queue_options& options, const timeout& within) {
    const auto owner = on.shared_state();
    detail::blocking_call locked{owner, within, wait_limit::no_limit};
    const auto core = std::make_shared<detail::work_queue_core>(owner->held.core(), name, options);
    detail::handle opened{core, owner->held.guard()};
    locked.demand("a work queue to open", *core,
                  std::bind_front(&detail::work_queue_core::open, core), [](const task_result&) {});
    work_queue result;
    result.state_ = detail::make_blocking_state<state>(owner, std::move(opened));
    return result;
}

template <class Result>
pending<Result> work_queue::start(detail::task_request request, const timeout& within) const {
    if (const auto time = within.time_left())
        request.timeout = std::max(*time, std::chrono::milliseconds{1});
    request = detail::require_state(state_).core().observed(std::move(request));
    pending<Result> started;
    started.queue_ = state_;
    started.task_ = std::make_shared<detail::blocking_task>();
    detail::blocking_call locked{state_, token_of(within)};
    if (locked.is_stopped())
        throw error{locked.interruption("room; the task was not submitted")};
    locked.linger();
    auto& core = state_->core();
    started.task_->core = &core;
    core.start(
        std::move(request), started.task_->operation,
        [task = started.task_](const failure& fault, task_result&& result) {
            task->has_ended = true;
            task->fault = fault;
            task->notice = task->core->watch_reading(fault, result);
            task->result = std::move(result);
            task->waiting.complete_all({});
        },
        /*waits_for_room=*/true);
    while (!started.task_->has_ended && core.is_overfull())
        if (!locked.await(core, std::bind_front(&detail::work_queue_core::wait_progress, &core),
                          [](const failure&) {}))
            started.task_->cancel();
    return started;
}

pending<std::string> work_queue::start_submit(body_view body, const task_options& options,
                                              const timeout& within) const {
    return start<std::string>({detail::task_request::kind::submit, body, options}, within);
}

pending<task_result> work_queue::start_call(body_view body, const task_options& options,
                                            const timeout& within) const {
    return start<task_result>({detail::task_request::kind::call, body, options}, within);
}

std::string work_queue::submit(body_view body, const task_options& options,
                               const timeout& within) const {
    detail::task_request request{detail::task_request::kind::submit, body, options};
    request.blocks_thread = true;
    return finish(start<std::string>(std::move(request), within), within);
}

task_result work_queue::call(body_view body, const task_options& options,
                             const timeout& within) const {
    detail::task_request request{detail::task_request::kind::call, body, options};
    request.blocks_thread = true;
    return finish(start<task_result>(std::move(request), within), within);
}

void work_queue::close(const timeout& within) const {
    detail::await_close(state_, "the work queue to close", within);
}

} // namespace taskwire::blocking
