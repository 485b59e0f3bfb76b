#include <queues/admin/session.hpp>

#include <common/cli/takes.hpp>
#include <common/console/password_mask.hpp>
#include <common/io/confirmation.hpp>
#include <common/io/descriptor.hpp>
#include <queues/broker/retry_delays.hpp>
#include <queues/browse/unknown_outcome.hpp>
#include <queues/stats/status_text.hpp>

#include <asio/co_spawn.hpp>

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <exception>
#include <format>
#include <system_error>
#include <utility>

namespace taskwire::tools::admin {

std::optional<std::vector<std::string>> parse_queues(const invocation& call,
                                                     const command_table& table,
                                                     shared_options& shared, std::size_t count_min,
                                                     bool allows_more, command_line* parsed) {
    const command_line line = parse_command_line(table, call.arguments, shared.warnings);
    if (line.answer) {
        print(*line.answer);
        return std::nullopt;
    }
    if (parsed != nullptr)
        *parsed = line;
    check(shared);
    std::ranges::for_each(line.operands, check_queue);
    if (line.operands.size() < count_min)
        throw usage_error("QUEUE is missing");
    if (line.operands.size() > count_min && !allows_more)
        throw usage_error(std::format("unexpected argument '{}'", line.operands[count_min]));
    return line.operands;
}

command_table make_table(std::string name, command_help help, std::vector<option> options,
                         shared_options& shared, bool creates_queues) {
    command_table table{.name = std::move(name),
                        .help = std::move(help),
                        .groups = {{"Options", std::move(options)}},
                        .section = "worker",
                        .operands = "a QUEUE"};
    add_shared_options(table, shared, {.has_queue_type = creates_queues});
    return table;
}

void require_queue_or_api(const std::vector<std::string>& queues,
                          const stats::reader_options& options) {
    if (queues.empty() && options.api_url.empty())
        throw usage_error(
            "QUEUE is missing; to show all queues, give the management API with --api-url");
}

std::vector<option> with_reader_options(std::vector<option> options, stats::reader_options& out) {
    options.push_back({"--within", takes::time(out.answer_time, parse_positive_duration),
                       "How long to wait for workers to answer"});
    options.push_back({"--retry",
                       takes::parsed("TIMES", out.retries, parse_retry_delays,
                                     spell_retry_delays(out.retries), {"none"}),
                       "Retry delays that your workers use",
                       "Workers that are running report their own."});
    options.push_back({"--failed-queue", takes::text("NAME", out.failed_queue),
                       "Name of the failed queue (default: QUEUE.failed)"});
    return options;
}

std::vector<help_row> with_usual_statuses(std::vector<help_row> statuses) {
    statuses.insert(statuses.end(),
                    {{"64", "The command line or the configuration is invalid."},
                     {"69", "The broker is unreachable, or a queue is unavailable."},
                     {"77", "The broker refused the login or a permission."},
                     {"78", "A queue is missing or unusable."}});
    std::ranges::sort(statuses, {},
                      [](const help_row& each) { return std::pair(each.term.size(), each.term); });
    return statuses;
}

session::session(const invocation& call, const shared_options& shared)
    : session(call, shared, resolve(shared, call.command)) {}

session::session(const invocation& call, const shared_options& shared, connect_options broker,
                 reporter::formatter log_format)
    : broker_(std::move(broker)),
      console_(call.command, shared, broker_, log_format),
      strand_(asio::make_strand(asio::any_io_executor(console_.io.get_executor()))),
      pool_(strand_, broker_, shared, console_.says) {}

int session::run_event_loop(asio::awaitable<int> work, const std::function<void()>& clean_up) {
    int exit_status = 0;
    std::exception_ptr thrown;
    asio::co_spawn(strand_, std::move(work), [&](const std::exception_ptr& fault, int result) {
        thrown = fault;
        exit_status = result;
        if (clean_up)
            clean_up();
        pool_.close();
        log().line().detach();
    });
    console_.io.run();
    try {
        if (thrown)
            std::rethrow_exception(thrown);
    } catch (const management::api_error& fault) {
        return fail(fault.reason());
    } catch (const error& fault) {
        return fail(doubt_.empty() ? advise(fault, context({}))
                                   : advise_on_change(fault, context({}), doubt_));
    }
    return exit_status;
}

asio::awaitable<void> session::require_confirmation(std::string question, const char* if_declined) {
    log().line().print(mask_passwords(question) + " [y/N] ");
    if (!co_await await_yes(strand_)) {
        log().plain(if_declined);
        throw reported_error(exit_code::failed_tasks);
    }
}

advice_context session::context(const std::string& queue) const {
    return make_advice_context(console_.says.tool(), broker_, queue);
}

int session::fail(const advice& reason) {
    log().error(reason.problem, reason.remedy);
    return to_int(reason.code);
}

int session::report_problems(const std::vector<stats::queue_status>& queues) {
    int exit_status = 0;
    for (const stats::queue_status& each : queues)
        if (each.problem)
            exit_status = std::max(exit_status, fail(*each.problem));
    return exit_status;
}

void session::report_unchecked(const std::vector<stats::queue_status>& queues) {
    if (const std::string text = stats::describe_unchecked(queues); !text.empty())
        log().info(text);
}

bool print(std::string_view text) {
    if (write_all(STDOUT_FILENO, text))
        return true;
    if (errno != EPIPE)
        throw std::system_error(errno, std::generic_category(), "stdout");
    return false;
}

} // namespace taskwire::tools::admin
