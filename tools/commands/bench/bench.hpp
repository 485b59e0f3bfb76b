#pragma once

#include <commands/bench/consumer_lane.hpp>
#include <commands/bench/load.hpp>
#include <commands/bench/options.hpp>
#include <commands/bench/producer_lane.hpp>
#include <commands/bench/report.hpp>
#include <common/console/rate_meter.hpp>
#include <common/console/reporter.hpp>
#include <common/console/status_ticker.hpp>
#include <common/io/end_signals.hpp>
#include <common/io/wake_up.hpp>
#include <queues/broker/advice.hpp>

#include <taskwire/connection.hpp>

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>

#include <chrono>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::bench {

/// One run of `taskwire bench`: creates a queue, puts a load on it, reports, and deletes the queue.
/// Publishing, consuming and commands for the queue have a connection each: a broker that is short
/// of memory stops reading from connections that publish. Everything runs on one thread.
/// *Lifetimes*: `io`, `options` and `says` must outlive it.
class bench {
  public:
    bench(asio::io_context& io, const bench_options& options, const connect_options& to,
          reporter& says);

    /// Returns the exit status. Call it once.
    int run();

  private:
    using clock = stamp::clock;
    enum class phase {
        working,
        judged,  // the result is known: a signal does not change it
        closing, // connections are closed on purpose
    };
    enum class interruption {
        none,
        late, // the result was known
        early,
    };
    /// For the line of progress.
    struct rates {
        explicit rates(clock::time_point now) : published(now), consumed(now) {}
        rate_meter published;
        rate_meter consumed;
    };

    // bench.cpp: the phases
    asio::awaitable<void> work();
    asio::awaitable<void> open();
    asio::awaitable<void> load_and_measure();
    asio::awaitable<void> open_producers();
    asio::awaitable<void> open_consumers();
    void start_producers(std::optional<std::uint64_t> rate);
    void start_consumers();
    asio::awaitable<void> await_published(std::optional<clock::time_point> end);
    asio::awaitable<void> await_consumed(std::optional<clock::time_point> end);
    asio::awaitable<void> end_load();
    asio::awaitable<void> delete_queue();
    void stop_stalled();
    void begin();
    void end();

    // bench_ends.cpp: signals, notices, faults; and the end
    void on_lane_ended(const std::exception_ptr& fault);
    void on_blocked(bool blocked, std::string_view reason);
    void complain(const publish_outcome& outcome);
    void fail(const advice& what);
    void fail(const std::exception_ptr& fault);
    void stop();
    void halt_publishing(clock::time_point end);
    void on_signal(int number);
    void show_progress();
    std::string render_progress();
    int finish();
    bool print_report(const load_counts& after);
    int exit_status() const;
    bench_report make_report(const load_counts& after) const;

    bool is_over() const { return interrupted_ == interruption::early || fault_.has_value(); }

    const bench_options& options_;
    connect_options to_;
    reporter& says_;

    asio::io_context& io_;
    strand strand_;
    end_signals signals_;
    wake_up changed_; // what work() waits for
    status_ticker progress_;

    load load_;
    advice_context context_;
    connection control_;
    connection publishing_;
    connection consuming_;
    std::vector<std::unique_ptr<producer_lane>> producers_;
    std::vector<std::unique_ptr<consumer_lane>> consumers_;
    std::size_t publishing_count_ = 0; // running producers

    std::string product_;
    std::string version_;
    clock::time_point began_{};        // measuring
    load_counts before_;               // when measuring began
    std::optional<load_counts> after_; // when measuring ended
    std::chrono::microseconds cpu_{0};
    std::chrono::microseconds children_cpu_{0};
    std::optional<rates> rates_;
    load_counts shown_;
    phase phase_ = phase::working;
    interruption interrupted_ = interruption::none;
    bool queue_may_exist_ = false;
    bool incomplete_ = false; // a confirmed message did not arrive
    bool stalled_ = false;    // publishing stopped: the broker confirmed nothing more
    int second_signal_ = 0;
    std::optional<exit_code> fault_;
};

} // namespace taskwire::tools::bench
