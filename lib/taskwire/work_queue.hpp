#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <asio/detached.hpp>

#include <taskwire/blocking.hpp>
#include <taskwire/body_view.hpp>
#include <taskwire/client.hpp>
#include <taskwire/detail/calls/work_queue_core.hpp>
#include <taskwire/task.hpp>

namespace taskwire {

/// Submits tasks to the queue of a `taskwire worker`, as `taskwire producer` does.
///
/// Any number of operations can be in flight, and they continue after a lost connection. Delivery
/// is at-least-once: an unconfirmed task is published again, with the same id.
/// *Lifetimes*: handles are cheap, and keep their client open. The work queue closes when the last
/// one is gone and every operation has ended. Arguments need to live only for the call.
/// *Thread safety*: may be used from any thread.
/// *Errors*: errc::request_timed_out if the task was not confirmed in time, errc::call_timed_out if
/// it was confirmed but has no result yet, errc::nacked, errc::window_full, the broker's refusal,
/// or the reason why the client has ended. No error cancels a task that the broker has.
class work_queue {
  public:
    work_queue() = default;

    /// Checks that the queue exists, or creates it. Completes with (error, work_queue).
    template <class Token = asio::use_awaitable_t<>>
    static auto open(const client& owner, std::string_view name,
                     const work_queue_options& options = {}, Token&& token = {}) {
        return detail::initiate<work_queue>(
            std::make_shared<core>(owner.shared().core(), name, options),
            std::forward<Token>(token),
            [client_guard = owner.shared().guard()](core& self, detail::operation_id operation,
                                                    auto done) {
                self.open(operation,
                          [done = std::move(done),
                           opened = detail::handle{self.shared_from_this(), client_guard}](
                              const failure& fault, const task_result&) mutable {
                              done(fault, fault ? work_queue{} : work_queue{std::move(opened)});
                          });
            });
    }

    /// Completes with (error, std::string) when the broker has confirmed the task: its id.
    template <class Token = asio::use_awaitable_t<>>
    auto submit(body_view body, const task_options& options = {}, Token&& token = {}) const {
        return detail::initiate<std::string>(
            handle_.core(), std::forward<Token>(token),
            [task = handle_.core()->observed({request::kind::submit, body, options})](
                core& self, detail::operation_id operation, auto done) mutable {
                self.start(std::move(task), operation,
                           [&self, done = std::move(done)](const failure& fault,
                                                           const task_result& confirmed) mutable {
                               report_if_detached<Token>(self, fault, confirmed);
                               done(fault, std::string{confirmed.id()});
                           });
            });
    }

    /// Submits a task, and completes with (error, task_result) when a worker with `--reply` has
    /// finished it. A task that has failed is a result, not an error.
    template <class Token = asio::use_awaitable_t<>>
    auto call(body_view body, const task_options& options = {}, Token&& token = {}) const {
        return detail::initiate<task_result>(
            handle_.core(), std::forward<Token>(token),
            [task = handle_.core()->observed({request::kind::call, body, options})](
                core& self, detail::operation_id operation, auto done) mutable {
                self.start(std::move(task), operation,
                           [&self, done = std::move(done)](const failure& fault,
                                                           task_result&& result) mutable {
                               report_if_detached<Token>(self, fault, result);
                               done(fault, std::move(result));
                           });
            });
    }

    /// Fails the calls in flight, waits for the submits, and deletes the reply queue. Completes
    /// with (error), like `publisher::close`.
    template <class Token = asio::use_awaitable_t<>>
    auto close(Token&& token = {}) const {
        return detail::initiate<>(handle_.core(), std::forward<Token>(token),
                                  [](core& self, detail::operation_id operation, auto done) {
                                      self.close(operation, std::move(done));
                                  });
    }

    const strand& get_executor() const { return handle_.core()->get_strand(); }
    explicit operator bool() const { return static_cast<bool>(handle_); }

  private:
    using core = detail::work_queue_core;
    using request = detail::task_request;

    explicit work_queue(detail::handle<core> handle) : handle_(std::move(handle)) {}

    /// With `asio::detached` nobody sees the error, so it is reported as an unread failure. Any
    /// other token is assumed to read the error.
    template <class Token>
    static void report_if_detached(core& source, const failure& fault, const task_result& result) {
        if (std::same_as<std::decay_t<Token>, asio::detached_t>)
            source.watch_reading(fault, result).reset();
    }

    detail::handle<core> handle_;
};

} // namespace taskwire
