#pragma once

#include <commands/worker/driver.hpp>
#include <commands/worker/report/event_text.hpp>
#include <commands/worker/report/metrics.hpp>
#include <commands/worker/report/statistics.hpp>
#include <commands/worker/services/queue_sampler.hpp>
#include <commands/worker/services/shared_limit.hpp>
#include <common/console/status_ticker.hpp>
#include <common/health/server.hpp>
#include <common/health/service_manager.hpp>
#include <common/task_format/roll_call.hpp>
#include <queues/broker/connection_watch.hpp>

#include <optional>
#include <string>

namespace taskwire::tools::worker {

/// Reports the worker's state to the outside: the log, the status line, the summary, the answers of
/// --health, and the notifications to a service manager. The monitor never affects a task.
/// *Lifetimes*: it must outlive the run of the event loop; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class monitor : public service {
  public:
    /// *Errors*: throws usage_error if it cannot listen on the address of --health.
    monitor(const service_context& context, queue_sampler& samples,
            const std::deque<shared_limit>& limits);
    monitor(const monitor&) = delete;
    monitor& operator=(const monitor&) = delete;
    ~monitor() = default;

    /// Notes for how long the slots have been stuck.
    asio::awaitable<void> run();
    /// True if --health or the status line shows the counts of the queue_sampler.
    bool shows_counts() const;

    /// Call it when the worker starts to take tasks.
    void on_working();
    void on_event(const scheduling::task_event& what);
    void say(const event_line& line, const std::string& remedy = {});
    void on_reconnected() { metrics_.on_reconnected(); }
    void on_draining();
    /// Stops updating the status line.
    void on_closing();
    /// Stops the --health server and the notifications to the service manager. Both keep running
    /// after on_closing().
    void close();

    /// The worker's answer to a roll call of that queue. The caller fills in the worker's id.
    worker_report report_on(std::size_t queue) const;
    /// Prints the final summary. `written` is the number of bytes that were written to stdout.
    void summarize(std::uint64_t written);

  private:
    bool is_stuck() const;
    std::string status(std::size_t width);
    std::size_t slot_count() const { return options_.runs_commands() ? options_.jobs : 1; }
    /// This function and why_not_ready() return "" if all is well.
    std::string why_not_live() const;
    /// If `only_for` names a queue, the pauses and circuit breakers of the other queues are
    /// ignored.
    std::string why_not_ready(std::optional<std::size_t> only_for = {}) const;
    health::response respond(const health::request& asked);
    void report();

    const service_context& context_;
    const worker_options& options_;
    reporter& say_;
    queue_sampler& samples_;
    const std::deque<shared_limit>& limits_;
    statistics counts_;
    health::metrics metrics_;
    std::optional<health::server> server_;
    health::service_manager manager_;
    status_ticker ticker_;
    std::optional<clock::time_point> stuck_since_;
    asio::steady_timer next_report_;
    /// Bodies are logged only to a terminal, because a body can be secret and other logs are
    /// stored.
    bool shows_bodies_;
    health::service_phase phase_ = health::service_phase::starting;
    bool is_closed_ = false;
};

} // namespace taskwire::tools::worker
