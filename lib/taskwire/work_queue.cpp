#include <taskwire/work_queue.hpp>

#include <functional>

#include <taskwire/detail/blocking/blocking_member.hpp>

namespace taskwire::detail {

/// Shared by a `pending` and the callback of its operation. Needs the loop's lock.
struct blocking_task {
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

/// Blocking calls have no timeout of their own. The core enforces the deadlines, because it can
/// report whether the task was submitted.
constexpr auto until_it_ends = std::chrono::milliseconds::max();

} // namespace

template <class Result>
Result pending<Result>::get() const {
    detail::blocking_call locked{queue_, until_it_ends};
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
bool pending<Result>::wait_for(std::chrono::milliseconds longest) const {
    detail::blocking_call locked{queue_, longest};
    const auto task = task_;
    if (!task->has_ended)
        locked.await(task->waiting, std::bind_front(&detail::waiters<>::add, &task->waiting),
                     [](const failure&) {});
    return task->has_ended;
}

template <class Result>
void pending<Result>::cancel() const {
    const detail::blocking_call locked{queue_};
    if (task_->has_ended)
        return;
    task_->core->cancel(task_->operation);
    // The blocking API cannot name Asio's code.
    task_->fault = detail::failure_with(make_error_code(std::errc::operation_canceled),
                                        reason_of(task_->fault).text);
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
                            const work_queue_options& options) {
    const auto owner = on.shared_state();
    detail::blocking_call locked{owner, until_it_ends};
    const auto core = std::make_shared<detail::work_queue_core>(owner->held.core(), name, options);
    detail::handle opened{core, owner->held.guard()};
    locked.demand("a work queue to open", *core,
                  std::bind_front(&detail::work_queue_core::open, core), [](const task_result&) {});
    work_queue result;
    result.state_ = detail::make_blocking_state<state>(owner, std::move(opened));
    return result;
}

template <class Result>
pending<Result> work_queue::start(detail::task_request request) const {
    request = detail::require_state(state_).core().observed(std::move(request));
    pending<Result> started;
    started.queue_ = state_;
    started.task_ = std::make_shared<detail::blocking_task>();
    detail::blocking_call locked{state_, until_it_ends};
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
        locked.demand("room", core,
                      std::bind_front(&detail::work_queue_core::wait_progress, &core));
    return started;
}

pending<std::string> work_queue::start_submit(body_view body, const task_options& options) const {
    return start<std::string>({detail::task_request::kind::submit, body, options});
}

pending<task_result> work_queue::start_call(body_view body, const task_options& options) const {
    return start<task_result>({detail::task_request::kind::call, body, options});
}

std::string work_queue::submit(body_view body, const task_options& options) const {
    detail::task_request request{detail::task_request::kind::submit, body, options};
    request.blocks_thread = true;
    return start<std::string>(std::move(request)).get();
}

task_result work_queue::call(body_view body, const task_options& options) const {
    detail::task_request request{detail::task_request::kind::call, body, options};
    request.blocks_thread = true;
    return start<task_result>(std::move(request)).get();
}

void work_queue::close(timeout within) const {
    detail::await_close(state_, "the work queue to close", within);
}

} // namespace taskwire::blocking
