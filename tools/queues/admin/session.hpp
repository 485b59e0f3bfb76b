#pragma once

#include <common/cli/console.hpp>
#include <common/cli/program.hpp>
#include <queues/broker/advice.hpp>
#include <queues/stats/status_reader.hpp>

#include <asio/awaitable.hpp>

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// What the subcommands that inspect and steer queues have in common.
namespace taskwire::tools::admin {

/// Parses the arguments, and returns the operands as names of queues: `count_min` of them, or with
/// `allows_more` any greater number. Returns nothing if it has printed the help instead.
/// `parsed` gets the whole command line.
/// *Errors*: throws usage_error.
std::optional<std::vector<std::string>>
parse_queues(const invocation& call, const command_table& table, shared_options& shared,
             std::size_t count_min, bool allows_more, command_line* parsed = nullptr);

/// The table of such a subcommand. It reads the worker's section of a configuration file.
command_table make_table(std::string name, command_help help, std::vector<option> options,
                         shared_options& shared, bool creates_queues = false);

/// For a command that shows all queues if none is named. *Errors*: throws usage_error.
void require_queue_or_api(const std::vector<std::string>& queues,
                          const stats::reader_options& options);

/// --retry, --failed-queue and --within.
std::vector<option> with_reader_options(std::vector<option> own, stats::reader_options& out);

/// The exit statuses that they share, around their own.
std::vector<help_row> with_usual_statuses(std::vector<help_row> own);

/// One run: its broker, its console and its event loop.
class session {
  public:
    session(const invocation& call, const shared_options& shared);

    /// Returns the exit status of `work`, or that of its AMQP or API error, which it reports.
    /// It then calls `clean_up`, and closes the connections.
    int run(asio::awaitable<int> work, const std::function<void()>& clean_up = {});

    /// Call it before the first request that changes something. If the broker then stops answering,
    /// run() reports an unknown outcome, followed by `doubt`.
    void start_change(std::string doubt) { doubt_ = std::move(doubt); }
    /// Asks on the terminal before something is deleted, and reports a "no".
    asio::awaitable<bool> confirm_deletion(std::string question);

    const connect_options& broker() const { return broker_; }
    const strand& executor() const { return strand_; }
    connection_pool& pool() { return pool_; }
    reporter& log() { return console_.says; }
    advice_context context(const std::string& queue) const;
    /// Reports it, and returns its exit status.
    int fail(const advice& what);
    /// Reports the queues that are not available; returns the exit status.
    int report_problems(const std::vector<stats::queue_status>& queues);
    /// Reports what their counts leave out, if anything.
    void report_unchecked(const std::vector<stats::queue_status>& queues);

  private:
    connect_options broker_;
    console console_;
    strand strand_;
    connection_pool pool_;
    std::string doubt_;
};

/// Writes to stdout. Returns false if its reader has gone. *Errors*: throws std::system_error.
bool print(std::string_view text);

} // namespace taskwire::tools::admin
