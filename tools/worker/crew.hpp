#pragma once

#include <broker/carrier.hpp>
#include <io/alarm_clock.hpp>
#include <io/wake_up.hpp>
#include <scheduler/desk.hpp>
#include <task_format/message_id.hpp>
#include <worker/bodies.hpp>
#include <worker/hand.hpp>
#include <worker/intake.hpp>
#include <worker/task_run.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// The hands of a worker: it tells the desk what happens on the channels and to the commands, and
/// carries out what the desk orders. It decides nothing about tasks.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the client's strand.
class crew {
  public:
    struct handlers {
        /// No task runs; what the desk answers may have changed.
        std::function<void()> on_idle;
        /// An acknowledgement was too late for the broker; `task_id` is "" if it is not known.
        std::function<void(std::size_t queue, const error&, const std::string& task_id)> on_overdue;
        /// The queue's node is down: called each time that it is asked for in vain.
        std::function<void(const work_queue&, const error&)> on_away;
        std::function<void(const work_queue&)> on_back; // the queue, after on_away
        /// The consumer has ended, but this worker did not cancel it.
        std::function<void(const work_queue&, const error&)> on_lost;
    };

    crew(const strand& executor, scheduling::desk& tasks, const run_tools& tools, carrier& by,
         uuid_source& ids, work_queues& queues, handlers tell);
    crew(const crew&) = delete;
    crew& operator=(const crew&) = delete;
    ~crew() = default;

    /// Opens the channels of one queue. Safe to repeat after an error.
    /// *Errors*: throws taskwire::error.
    asio::awaitable<void> open(client on, std::size_t queue);
    void start();

    const scheduling::desk& tasks() const { return desk_; }
    /// Does what the desk has ordered.
    void carry_out();
    /// Tells the desk something, and carries out what it orders then.
    template <class... Parameters, class... Arguments>
    void tell(void (scheduling::desk::*what)(Parameters...), Arguments&&... arguments) {
        (desk_.*what)(std::forward<Arguments>(arguments)..., clock::now());
        carry_out();
    }
    std::size_t give_up_retries() { return desk_.give_up_retries(clock::now()); }
    /// The connection is back.
    void on_connection_back();
    /// Kills the running commands at once, and reports nothing.
    void kill() const;
    /// Runs `use` while a channel is closed for it: the user may open no further one. Does not run
    /// it if a task comes meanwhile.
    asio::awaitable<void> lend_channel(std::function<asio::awaitable<void>()> use);

    const work_queues& queues() const { return queues_; }
    std::span<const std::unique_ptr<intake>> intakes(std::size_t queue) const;
    /// Its channels that consume.
    std::size_t consumer_count(std::size_t queue) const;
    /// Closes the channels, after all acknowledgements.
    asio::awaitable<void> close();
    /// Awaits the end of all leases, for 5 s at most.
    asio::awaitable<void> end_leases();

  private:
    using clock = std::chrono::steady_clock;

    /// Of bodies for stdout, as in the producer's window. A body above that has room, too.
    static constexpr std::size_t taken_bytes_max = std::size_t{16} << 20U;

    /// An acknowledgement that may be sent together with others.
    struct due_ack {
        scheduling::order::settle what;
        consumer from;
        delivery_id which;
    };

    // what happens
    void add_intake(std::size_t channel);
    asio::awaitable<void> read(std::size_t channel);
    scheduling::task_facts facts_for(const delivery& task, const work_queue& from);
    bool has_room() const {
        return desk_.options().has_commands || hand_.bytes() < taken_bytes_max;
    }
    asio::awaitable<void> await_room(std::size_t channel);
    void on_overdue(std::size_t channel, const error& why);
    void on_channel_end(std::size_t channel, const error& why);
    asio::awaitable<void> ask_for_patience();
    asio::awaitable<void> await_change(std::function<bool()> condition,
                                       std::chrono::milliseconds at_most);

    // what is ordered
    void obey(const scheduling::order::run& what);
    void obey(const scheduling::order::terminate& what);
    void obey(const scheduling::order::settle& what);
    void obey(const scheduling::order::forget& what) { hand_.forget(what.delivery); }
    void obey(const scheduling::order::settle_row& what);
    void obey(const scheduling::order::look& what);
    void obey(const scheduling::order::copy& what);
    void obey(const scheduling::order::drop_copy& what) { copies_.erase(what.task); }
    void obey(const scheduling::order::rest& what) { intakes_[what.channel]->pause(what.is_full); }
    void obey(const scheduling::order::resume& what) {
        intakes_[what.channel]->resume(what.prefetch_count);
    }
    void obey(const scheduling::order::cancel& what);
    void obey(const scheduling::order::lease& what);
    void obey(const scheduling::order::remove& what);
    void obey(const scheduling::order::tell& what) { tools_.on_event(what.what); }
    void on_settled(const scheduling::order::settle& what, settle_result how);
    void prove(const scheduling::order::settle& what, const consumer& from);
    void send_acks();
    task_copy copy_of(const taken_task& task, const scheduling::order::copy& what) const;
    asio::awaitable<void> keep(scheduling::order::copy what, std::uint64_t attempt, taken_task task);
    asio::awaitable<void> look(std::size_t channel);
    asio::awaitable<void> take(scheduling::order::lease step, taken_task task);
    asio::awaitable<void> remove(std::string queue);

    strand strand_;
    scheduling::desk& desk_;
    run_tools tools_;
    carrier& by_;
    work_queues& queues_;
    handlers tell_;
    uuid_source& ids_;
    bodies bodies_;
    client client_;
    std::vector<std::unique_ptr<intake>> intakes_;
    std::deque<wake_up> rooms_; // by channel, without a command
    hand hand_;
    std::map<scheduling::delivery_number, std::shared_ptr<task_run>> runs_;
    std::map<scheduling::delivery_number, std::uint64_t> copies_; // on their way: the attempt's number
    std::uint64_t last_attempt_ = 0;
    std::vector<due_ack> acks_;
    alarm_clock alarm_;
    bool is_busy_ = false; // carrying out orders
    wake_up changed_;
};

} // namespace taskwire::tools::worker
