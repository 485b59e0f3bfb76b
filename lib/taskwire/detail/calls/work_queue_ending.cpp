// The part of work_queue_core that ends operations: by a result, a timeout, cancelling or closing.
#include <taskwire/detail/calls/work_queue_core.hpp>

#include <taskwire/detail/async/process.hpp>
#include <taskwire/printable.hpp>

namespace taskwire::detail {
namespace {

/// How long a call that has timed out waits to learn whether its queue still exists.
constexpr std::chrono::milliseconds queue_check_timeout{500};
/// How long closing waits for the broker after the last task. During an alarm no answer comes.
constexpr std::chrono::seconds cleanup_timeout{5};

} // namespace

// --- the end of an operation

void work_queue_core::complete(task_map::iterator position, const failure& fault,
                               task_result result) {
    auto& [number, task] = *position;
    if (state_ == state::closing && task.arrived != arrival::confirmed &&
        task.request.operation != task_request::kind::open && !unsubmitted_)
        unsubmitted_ = fault;
    unsent_.erase(number);
    unaddressed_.erase(number);
    progress_waiters_.complete_all({});
    unconfirmed_bytes_ -= task.request.body.size();
    if (task.is_flushed)
        flush_.on_outcome(/*is_answer=*/!fault);
    if (fault && task.arrived == arrival::confirmed)
        result = task_result{task.request.id};
    if (fault)
        end_publish(task.request.observation, fault,
                    task.arrived == arrival::unknown || task.publishing != 0);
    else // a reply has overtaken the confirm
        task.request.observation.end(publish_outcome{publish_outcome::kind::confirmed});
    auto done = std::move(task.done);
    tasks_.erase(position);
    done.call_in_place(fault, std::move(result));
}

std::unique_ptr<failure_notice> work_queue_core::watch_reading(const failure& fault,
                                                               const task_result& result) {
    if (!fault || !result.id().empty())
        return nullptr;
    return queue().records().unread.watch(queue(), weak_from_this(), fault.code, describe(fault));
}

/// Stops publishing the task, and adds to the error whether it can still run.
void work_queue_core::fail(task_map::iterator position, const failure& cause) {
    const pending_task& task = position->second;
    if (task.request.operation == task_request::kind::open)
        return complete(position, cause);
    if (task.publishing != 0 && publisher_ && state_ != state::closed)
        publisher_->cancel(task.publishing);
    close_reason reason = reason_of(cause);
    reason.code = cause.code;
    reason.text += (reason.text.empty() ? "task '" : "; task '") + printable(task.request.id);
    if (task.arrived == arrival::confirmed)
        reason.text += "' was submitted, and can still run";
    else if (task.arrived == arrival::unknown || task.publishing != 0)
        reason.text += "' is not confirmed, but may still run";
    else
        reason.text += "' was not submitted";
    complete(position, {cause.code, std::make_shared<const close_reason>(std::move(reason))});
}

failure work_queue_core::explain_timeout(const pending_task& task) const {
    const std::string name = "'" + printable(topology_.queue()) + "'";
    if (task.arrived == arrival::confirmed && task.reply_to && task.reply_to->was_unavailable)
        return failure_with(
            errc::call_timed_out,
            "the node of its reply queue has been down, so the task may have run without a reply");
    if (task.arrived == arrival::confirmed)
        return failure_with(errc::call_timed_out, "raise the timeout, or check that " + name +
                                                      " has workers with --reply");
    if (task.was_nacked && task.may_lack_leader && task.publishing == 0)
        return failure_with(errc::nacked, "queue '" + printable(task.target) +
                                              "' may be full, or have no leader");
    std::string cause = "the broker has an alarm, or queue " + name + " is unavailable or too slow";
    if (task.request.operation == task_request::kind::call && !task.reply_to &&
        !unaddressed_.empty())
        cause = "the broker has an alarm, or no reply queue is available";
    client_->server_properties([&cause](const failure& outage, const table&) { // called at once
        if (outage)
            cause = "there is no connection (" + describe(outage) + ")";
    });
    return failure_with(errc::request_timed_out, std::move(cause));
}

/// Calls that expire together share one check of the work queue.
void work_queue_core::expire(task_map::iterator late) {
    const bool is_confirmed = late->second.arrived == arrival::confirmed;
    if (is_confirmed && overdue_.empty()) {
        check_deadline_ = now() + queue_check_timeout;
        send_request(proto::encode_method(spec::queue::declare{
                         .queue = topology_.queue(), .passive = true, .durable = false}),
                     deferred(&work_queue_core::on_queue_checked));
    }
    if (is_confirmed && late->second.deadline < check_deadline_) {
        overdue_.push_back(late->first);
        return tasks_.postpone(late, check_deadline_);
    }
    fail(late, explain_timeout(late->second));
    advance();
}

void work_queue_core::on_queue_checked(const failure& answer) {
    const bool is_gone = answer.code == reply_code::not_found && !is_outage(answer);
    const auto gone =
        failure_with(errc::call_timed_out, "queue '" + printable(topology_.queue()) +
                                               "' was deleted after the task was submitted");
    for (const task_number number : std::exchange(overdue_, {})) {
        const auto late = tasks_.find(number);
        if (late != tasks_.end() && is_gone)
            complete(late, gone);
        else if (late != tasks_.end())
            fail(late, explain_timeout(late->second));
    }
}

void work_queue_core::cancel(operation_id operation) {
    if (const auto found = tasks_.find_operation(operation); found != tasks_.end())
        fail(found, {make_error_code(asio::error::operation_aborted)});
    else if (!progress_waiters_.cancel(operation) && close_waiters_.cancel(operation))
        flush_.give_up();
    advance();
}

// --- closing

void work_queue_core::close(operation_id operation, close_callback done) {
    fail_if(refusal_, [](const pending_task& task) {
        return task.request.operation == task_request::kind::call;
    });
    close_report report{queue(), weak_from_this(), std::move(done)};
    flush(flush_scope::all, std::move(report.on_flushed));
    close_when_idle(operation, std::move(report.on_closed));
}

void work_queue_core::flush(flush_scope scope, flush_callback done) {
    for (auto& [number, task] : tasks_) {
        const bool is_in_scope = scope == flush_scope::all || !task.request.blocks_thread;
        if (task.is_unconfirmed() && is_in_scope && !std::exchange(task.is_flushed, true))
            flush_.add(1, weak_from_this());
    }
    flush_.wait(std::move(done));
}

void work_queue_core::drop_flushed(const failure& cause) {
    fail_if(cause, [](const pending_task& task) { return task.is_flushed; });
    advance();
}

void work_queue_core::detach_calls() {
    fail_if(refusal_, [](const pending_task& task) {
        return task.arrived == arrival::confirmed ||
               task.request.operation == task_request::kind::open;
    });
    for (auto& [number, task] : tasks_)
        task.is_detached |= std::exchange(task.request.operation, task_request::kind::submit) ==
                            task_request::kind::call;
    unsent_.merge(unaddressed_);
}

void work_queue_core::on_client_closing(const failure& /*cancelled*/) {
    refusal_ = {errc::connection_closed};
    fail_if(refusal_, [](const pending_task& task) {
        return task.request.blocks_thread && task.publishing == 0;
    });
    detach_calls();
    close_when_idle(0, [](const failure&) {});
}

void work_queue_core::release(std::shared_ptr<void> held) {
    close_when_idle(0, [held = std::move(held)](const failure&) {});
}

void work_queue_core::close_when_idle(operation_id operation, close_callback done) {
    if (state_ == state::closed)
        return done({});
    if (state_ == state::open)
        state_ = state::closing;
    close_waiters_.add(operation, std::move(done));
    advance();
}

void work_queue_core::clean_up() {
    state_ = state::cleaning_up;
    if (!replies_)
        return finish_closing();
    cleanup_timer_.expires_after(cleanup_timeout);
    cleanup_timer_.async_wait(deferred(&work_queue_core::finish_closing));
    replies_->close(deferred(&work_queue_core::finish_closing, std::error_code{}));
}

void work_queue_core::finish_closing(std::error_code /*stopped*/) {
    const auto self = shared_from_this(); // the client drops its reference below
    client_->cancel(step_);
    if (publisher_)
        std::exchange(publisher_, nullptr)->release({});
    end(refusal_);
    client_->cancel(client_watch_);
    client_->allow_close(client_watch_, unsubmitted_);
}

void work_queue_core::end(const failure& cause) {
    if (std::exchange(state_, state::closed) == state::closed)
        return;
    if (replies_)
        replies_->stop();
    refusal_ = cause;
    backoff_timer_.cancel();
    cleanup_timer_.cancel();
    tasks_.stop_watching();
    while (!tasks_.empty())
        fail(tasks_.begin(), cause);
    close_waiters_.complete_all({});
}

/// Drops waiting handlers uncalled if the io_context is being destroyed. After `end`, no handlers
/// are waiting.
void work_queue_core::abandon() {
    state_ = state::closed;
    std::size_t count = 0;
    for (const auto& [number, task] : tasks_)
        count += task.is_unconfirmed() ? 1U : 0U;
    if (count != 0)
        print_to_stderr(describe(flush_failure(count, "or more; the io_context was destroyed")));
    tasks_.clear();
    close_waiters_.abandon();
    flush_.abandon();
}

} // namespace taskwire::detail
