#include <taskwire/work_queue.hpp>

#include <algorithm>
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
    waiters<> waiting;
};

} // namespace taskwire::detail

namespace taskwire::blocking {
namespace {

/// Blocking calls have no timeout of their own. The core enforces the deadlines, because it can
/// report whether the task was submitted.
constexpr auto until_it_ends = std::chrono::milliseconds::max();

/// An exit waits for unconfirmed tasks until the connection has had no traffic for this long.
constexpr std::chrono::seconds exit_silence_max{4};
/// The client sees no traffic while the kernel or a tunnel sends buffered bodies, so the exit
/// allows them the time of a slow link.
constexpr std::size_t slow_link_bytes_per_second = 32'000;
/// Limits the whole wait, because heartbeats or other threads can cause traffic forever.
constexpr std::chrono::seconds exit_submit_time_max{30};

/// The core owns the exit listener, because it goes on submitting after its last handle is gone.
struct blocking_work_queue_core : detail::work_queue_core {
    using work_queue_core::work_queue_core;
    std::shared_ptr<detail::exit_listener> at_exit;
};

/// Waits for the confirms of the tasks that have been started so far. The work queue stays open,
/// because other threads may still use it.
void submit_at_exit(const std::weak_ptr<const detail::blocking_owner>& weak_owner,
                    const std::weak_ptr<blocking_work_queue_core>& weak_core,
                    time_point flush_deadline) {
    const auto owner = weak_owner.lock();
    if (!owner || owner->context->loop.is_entered())
        return;
    const detail::shared_loop::visit locked{owner->context->loop};
    const auto core = weak_core.lock();
    if (!core)
        return;
    const detail::client_core& client = *owner->held.core();
    time_point active_at = flush_deadline;
    detail::call_id last = core->last_unconfirmed();
    while (last != 0) {
        active_at = std::max(active_at, client.last_traffic_at());
        const std::size_t buffered = client.is_connected() ? core->unconfirmed_bytes() : 0;
        const std::chrono::seconds send_time(buffered / slow_link_bytes_per_second);
        const time_point deadline = std::min(active_at + send_time + exit_silence_max,
                                             flush_deadline + exit_submit_time_max);
        if (detail::now() >= deadline)
            return;
        const detail::shared_loop::wait waiting{owner->context->loop};
        core->wait_progress(0,
                            [ticket = waiting.get_ticket()](const failure&) { ticket.redeem(); });
        waiting.until(deadline, /*is_stoppable=*/false);
        last = core->last_unconfirmed(last);
    }
    owner->context->repeat_after_late_call(core->at_exit); // not after a timeout
}

} // namespace

template <class Result>
Result pending<Result>::get() const {
    detail::blocking_call locked{queue_, until_it_ends};
    const auto task = task_; // a global handle may be destroyed during the wait
    locked.linger();
    if (!task->has_ended)
        locked.demand("a task", task->waiting,
                      std::bind_front(&detail::waiters<>::add, &task->waiting));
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
    const auto core = std::make_shared<blocking_work_queue_core>(owner->held.core(), name, options);
    detail::handle<detail::work_queue_core> opened{core, owner->held.guard()};
    locked.demand("a work queue to open", *core,
                  std::bind_front(&detail::work_queue_core::open, core), [](const task_result&) {});
    core->at_exit = std::make_shared<detail::exit_listener>(
        std::bind_front(submit_at_exit, std::weak_ptr{owner}, std::weak_ptr{core}));
    detail::notify_at_exit(core->at_exit);
    work_queue result;
    result.state_ = detail::make_blocking_state<state>(owner, std::move(opened));
    return result;
}

template <class Result>
pending<Result> work_queue::start(detail::task_request request) const {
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
    detail::await_operation(state_, "the work queue to close", within,
                            &detail::work_queue_core::close);
}

} // namespace taskwire::blocking
