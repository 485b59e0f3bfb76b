#pragma once

#include <commands/worker/intake/ack_sender.hpp>
#include <commands/worker/intake/cancellations.hpp>
#include <commands/worker/intake/fetcher.hpp>
#include <commands/worker/intake/queue_consumer.hpp>
#include <commands/worker/runners/runners.hpp>
#include <commands/worker/scheduler/scheduler.hpp>
#include <common/io/alarm_clock.hpp>
#include <common/io/wake_up.hpp>
#include <common/task_format/format.hpp>
#include <queues/broker/control_channel.hpp>

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// Connects the scheduler to the broker and the runner: it reports what happens on the channels and
/// in the runner, and executes the scheduler's actions. It decides nothing about tasks.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class driver {
  public:
    /// In each handler, the first argument is the number of a queue.
    struct handlers {
        /// Called after each input to the scheduler, once its actions have been executed.
        std::function<void()> on_scheduled;
        /// The scheduler is idle, and its state may have changed.
        std::function<void()> on_idle;
        /// Called before the scheduler gets the delivery.
        std::function<void(std::size_t, const scheduling::task_facts&)> on_delivery;
        /// The broker has taken tasks back; `task_id` is "" if none was running.
        std::function<void(std::size_t, const error&, const std::string& task_id)> on_taken_back;
        /// Called for each failed attempt to consume from an unavailable queue.
        std::function<void(std::size_t, const error&)> on_unavailable;
        std::function<void(std::size_t)> on_available;
        std::function<void(std::size_t, const error&)> on_consumer_failed;
        std::function<void(std::size_t, const error&)> on_fetch_failed;
        /// Reads the queue's traits that are still unknown. The traits decide whether a consumer
        /// may be cancelled when its task moves to a lease.
        std::function<asio::awaitable<void>(std::size_t)> complete_traits;
    };

    /// The main connection need not be open yet.
    driver(scheduling::scheduler& tasks, runner_context context, connections& pool,
           uuid_source& ids, work_queues& queues, handlers report);
    driver(const driver&) = delete;
    driver& operator=(const driver&) = delete;
    ~driver() = default;

    /// Registers the consumers that the scheduler wants at first, without taking deliveries yet.
    /// Safe to repeat. *Errors*: throws taskwire::error.
    asio::awaitable<void> open_consumers();
    /// Starts the runner and the consumers. Before this call, the driver only records the
    /// scheduler's subscriptions.
    void start();

    const scheduling::scheduler& tasks() const { return scheduler_; }
    void execute_actions();
    /// Calls a function of the scheduler with the present time, and executes the actions.
    template <class... Parameters, class... Arguments>
    void call(void (scheduling::scheduler::*input)(Parameters...), Arguments&&... arguments) {
        (scheduler_.*input)(std::forward<Arguments>(arguments)..., clock::now());
        execute_actions();
    }
    void on_reconnected();
    cancel_progress on_cancel_request(std::size_t queue, cancel_request request,
                                      const std::string& worker_id);
    /// Kills the running commands at once, and reports nothing.
    void kill();
    bool is_lending() const { return is_lending_; }
    /// Closes a consumer's channel, so that `operation` can open a channel although the broker's
    /// channel limit is reached. The worker takes no task meanwhile. During a drain, `operation` is
    /// skipped.
    asio::awaitable<void> lend_channel(std::function<asio::awaitable<void>()> operation);
    /// The last resort at a channel limit: releases the channels of consumers that the scheduler no
    /// longer wants.
    void free_channels();

    /// Null if the worker does not hold that task.
    const held_delivery* find_task(scheduling::delivery_number number) {
        return held_.find(number);
    }
    const any_runner& task_runner() const { return runner_; }
    /// The queue's consumers that are running or about to start.
    std::vector<const queue_consumer*> consumers(std::size_t queue) const;
    /// How many of this worker's consumers the broker has registered on the queue.
    std::size_t consumer_count(std::size_t queue) const;
    /// How many consumers the broker counts for this worker in addition to consumer_count(). A
    /// quorum queue counts a cancelled consumer, and each basic.get, as a consumer until their
    /// tasks are settled.
    std::size_t lingering_consumer_count(std::size_t queue) const;
    ack_receipts& receipts() { return receipts_; }
    /// Waits until the broker has received the last acknowledgements. Returns false if one of them
    /// may be lost. Another task can be delivered during the wait.
    asio::awaitable<bool> collect_receipts();
    /// Waits until the runner's long-lived children have exited. All runs must have ended. Once
    /// `is_hurried` returns true, the children are terminated.
    asio::awaitable<void> close_runner(std::function<bool()> is_hurried);
    /// Closes the channels of all consumers and fetchers. Call it after the last acknowledgement.
    asio::awaitable<void> close();
    /// Awaits the deletion of all leases, for 5 s at most.
    asio::awaitable<void> end_leases();
    /// Stops the timer, which would otherwise keep the event loop running.
    void stop_timers() { alarm_.stop(); }

  private:
    using clock = std::chrono::steady_clock;

    // driver.cpp: events from the broker and the runner
    runner_context with_handlers(runner_context context);
    delivery_sink make_sink();
    queue_consumer& consumer_for(const scheduling::action::subscribe& request);
    void on_delivery(const scheduling::origin& origin, delivery_source source, delivery&& next);
    void on_taken_back(const scheduling::origin& origin, const error& reason);
    void on_consumer_failed(const scheduling::origin& origin, const error& reason);
    void check_fetch_channels();
    asio::awaitable<void> on_connected();
    asio::awaitable<void> await_change(std::function<bool()> condition,
                                       std::chrono::milliseconds time_max);

    // driver_actions.cpp: what the scheduler asks for
    void execute(const scheduling::action::subscribe& request);
    void execute(const scheduling::action::cancel& request);
    void execute(const scheduling::action::poll& request);
    void execute(const scheduling::action::fetch& request);
    void execute(const scheduling::action::drain& request);
    void execute(const scheduling::action::run& request);
    void execute(const scheduling::action::terminate& request);
    void execute(const scheduling::action::publish& request);
    void execute(const scheduling::action::settle& request) { acks_.settle(request); }
    void execute(const scheduling::action::forget& request) { held_.forget(request.delivery); }
    void execute(const scheduling::action::lease& request);
    void execute(const scheduling::action::delete_lease& request);
    void execute(const scheduling::task_event& event) const { on_event_(event); }
    asio::awaitable<scheduling::lease_answer> lease_step(scheduling::action::lease request,
                                                         std::size_t queue,
                                                         std::shared_ptr<const delivery> task,
                                                         std::string id);
    /// Runs a coroutine, and passes its result to `on_result`.
    template <class Result, class Function>
    void spawn(asio::awaitable<Result> work, Function on_result);

    strand strand_;
    scheduling::scheduler& scheduler_;
    const worker_options& options_;
    reporter& log_;
    stop_watchdog& watchdog_;
    connections& pool_;
    uuid_source& ids_;
    work_queues& queues_;
    handlers report_;
    std::function<void(const scheduling::task_event&)> on_event_;
    any_runner runner_;
    runner_traits traits_;
    in_flight held_;
    ack_receipts receipts_{pool_, queues_, scheduler_};
    ack_sender acks_;
    delivery_sink sink_;
    std::map<std::size_t, queue_consumer> consumers_;          // by consumer number
    std::deque<fetcher> fetchers_;                             // by queue
    std::vector<cancellations> cancellations_{queues_.size()}; // by queue
    std::vector<const held_delivery*> run_tasks_;              // reused to avoid allocations
    alarm_clock alarm_;
    std::vector<std::shared_ptr<wake_up>> waiters_; // woken after each execute_actions()
    bool is_lending_ = false;
    bool is_started_ = false;
    bool is_executing_ = false;
};

} // namespace taskwire::tools::worker
