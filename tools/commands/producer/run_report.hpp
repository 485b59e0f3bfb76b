#pragma once

#include <commands/producer/input_loop.hpp>
#include <commands/producer/results.hpp>
#include <commands/producer/task_ledger.hpp>
#include <common/console/rate_meter.hpp>
#include <common/console/reporter.hpp>
#include <queues/broker/advice.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools::producer {

/// Prints the errors and the summary of a run on stderr, and derives the exit status from them.
/// *Lifetimes*: references are borrowed.
class run_report {
  public:
    run_report(const producer_options& options, const task_ledger& ledger, reporter& log)
        : options_(options), ledger_(ledger), log_(log) {}

    /// Call this when publishing starts. `total` is the number of tasks in the input, if known.
    void on_started(std::optional<std::uint64_t> total);
    /// Call this when no more confirms are awaited. The summary's publishing time ends here.
    void on_published() { published_at_ = clock::now(); }
    /// A task was published again, so the broker may have a duplicate.
    void on_repeated() { ++repeated_count_; }

    // Errors of single tasks. Without -v, only the first ten are printed.
    void on_refused(const bad_record& cause);
    void on_returned(const tracked_task& task, std::string_view broker_text);
    void on_nacked(const tracked_task& task);
    void on_unconfirmed(const tracked_task& task, std::string_view cause,
                        std::string_view remedy = {});

    /// Prints an error, and uses its code for the exit status.
    void fail(const advice& cause);
    /// Reports that publishing cannot continue. With `is_fatal`, this acts like fail(); otherwise
    /// the message advises running the command again.
    void on_interrupted(advice cause, bool is_fatal);
    void on_output_failure(std::string_view output, std::string_view cause,
                           std::string_view remedy = {});
    void on_rejects_failure(std::string_view cause, std::string_view remedy = {});
    void on_lost_rejects(std::uint64_t count);
    void on_first_signal();
    void on_second_signal(int number) { end_.second_signal = number; }

    bool has_started() const { return started_at_.has_value(); }
    bool has_failed() const { return end_.fault.has_value(); }
    bool has_rejects_failed() const { return has_rejects_failed_; }
    std::string render_progress(bool is_connected, std::size_t width);
    /// Prints the summary, and returns the exit status. For `is_fed_again`, see rejects_file.
    int finish(const input_loop& input, const result_counts& results, bool is_fed_again);

  private:
    using clock = std::chrono::steady_clock;

    void print_task_error(std::string_view problem, std::string_view remedy);
    std::string describe_unread(std::uint64_t last_line) const;
    void report_saved_rest(const input_loop& input, bool is_fed_again);

    const producer_options& options_;
    const task_ledger& ledger_;
    reporter& log_;
    run_end end_{};
    std::optional<std::uint64_t> total_;
    std::optional<clock::time_point> started_at_;
    std::optional<clock::time_point> published_at_;
    std::optional<rate_meter> rate_; // measures settled tasks per second
    std::uint64_t shown_ = 0;        // the number of settled tasks when progress was last shown
    std::uint64_t task_error_count_ = 0;
    std::uint64_t repeated_count_ = 0;
    bool has_rejects_failed_ = false;
};

} // namespace taskwire::tools::producer
