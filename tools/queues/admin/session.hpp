#pragma once

#include <common/cli/console.hpp>
#include <common/cli/program.hpp>
#include <queues/broker/advice_error.hpp>
#include <queues/stats/status_reader.hpp>

#include <asio/awaitable.hpp>

#include <exception>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

/// What the subcommands that inspect and steer queues have in common.
namespace taskwire::tools::admin {

/// Parses the arguments, and returns the operands as queue names. There must be `count_min`
/// operands, or at least that many with `allows_more`. Returns nothing if the arguments asked for
/// help, which is then printed. `parsed` receives the whole command line.
/// *Errors*: throws usage_error.
std::optional<std::vector<std::string>>
parse_queues(const invocation& call, const command_table& table, shared_options& shared,
             std::size_t count_min, bool allows_more, command_line* parsed = nullptr);

/// Builds a subcommand's option table, which reads the [worker] section of a configuration file.
command_table make_table(std::string name, command_help help, std::vector<option> options,
                         shared_options& shared, bool creates_queues = false);

/// Throws usage_error if no queue is named and --api-url is not set: only the management API can
/// list all queues.
void require_queue_or_api(const std::vector<std::string>& queues,
                          const stats::reader_options& options);

/// Appends --within, --retry and --failed-queue to `options`.
std::vector<option> with_reader_options(std::vector<option> options, stats::reader_options& out);

/// Adds the exit statuses that all these subcommands share, and sorts the rows.
std::vector<help_row> with_usual_statuses(std::vector<help_row> statuses);

/// Thrown to end a command with `exit_status` when the error message has already been printed.
struct reported_error : std::exception {
    explicit reported_error(int status) : exit_status(status) {}
    explicit reported_error(exit_code code) : exit_status(to_int(code)) {}

    int exit_status;
};

/// Runs a command that does one thing and exits. It owns the connections, the console and the
/// event loop. A step of the command fails by throwing advice_error or reported_error.
class session {
  public:
    /// The connection names that the broker shows include the name of the command.
    session(const invocation& call, const shared_options& shared);
    session(const invocation& call, const shared_options& shared, connect_options broker,
            reporter::formatter log_format = nullptr);

    /// Runs `work` through attempt(), calls `clean_up`, closes the connections, and returns the
    /// exit status. An error of AMQP or of the management API is printed, and determines the exit
    /// status.
    template <class Result>
    int run(asio::awaitable<Result> work, const std::function<void()>& clean_up = {}) {
        return run_event_loop(attempt(std::move(work)), clean_up);
    }

    /// Runs `step`, and returns its result as the exit status (0 for a void step). If the step
    /// throws advice_error or reported_error, the failure is reported and its status is returned,
    /// so that the command can still print a summary of its partial work. Errors of AMQP and of the
    /// management API pass through to run().
    template <class Result>
    asio::awaitable<int> attempt(asio::awaitable<Result> step) {
        int exit_status = 0;
        try {
            if constexpr (std::is_void_v<Result>)
                co_await std::move(step);
            else
                exit_status = co_await std::move(step);
        } catch (const advice_error& fault) {
            exit_status = fail(fault.reason());
        } catch (const reported_error& fault) {
            exit_status = fault.exit_status;
        }
        co_return exit_status;
    }

    /// Call this before the first request that changes something. If the broker then stops
    /// answering, run() reports that the outcome is unknown, and prints `doubt`, which tells the
    /// user what may have happened and how to check.
    void start_change(std::string doubt) { doubt_ = std::move(doubt); }
    /// Asks on the terminal. After a "no", it prints `if_declined` and throws reported_error.
    asio::awaitable<void> require_confirmation(std::string question, const char* if_declined);

    const connect_options& broker() const { return broker_; }
    const strand& executor() const { return strand_; }
    connection_pool& pool() { return pool_; }
    reporter& log() { return console_.says; }
    advice_context context(const std::string& queue) const;
    /// Prints the advice as an error, and returns its exit status.
    int fail(const advice& reason);
    /// Reports the queues that are not available, and returns the highest of their exit statuses.
    int report_problems(const std::vector<stats::queue_status>& queues);
    /// Reports what the counts of these queues leave out, if anything.
    void report_unchecked(const std::vector<stats::queue_status>& queues);

  private:
    int run_event_loop(asio::awaitable<int> work, const std::function<void()>& clean_up);

    connect_options broker_;
    console console_;
    strand strand_;
    connection_pool pool_;
    std::string doubt_;
};

/// Writes to stdout. Returns false if stdout is a broken pipe. *Errors*: throws std::system_error.
bool print(std::string_view text);

} // namespace taskwire::tools::admin
