#include <commands/worker/runners/child_protocol.hpp>

#include <commands/worker/runners/verdict.hpp>
#include <common/process/error_line.hpp>
#include <common/task_format/task_line.hpp>
#include <common/units/duration.hpp>

#include <algorithm>
#include <cstdlib>
#include <format>
#include <utility>

namespace taskwire::tools::worker {

using scheduling::child_fault;
using scheduling::run_result;

namespace {

constexpr std::size_t shown_answer_size_max = 60;

/// Returns the delay that the first word of the message asks for, such as `30s`. The unit is
/// required, because a plain number may be an HTTP status.
std::optional<std::chrono::milliseconds> requested_delay(std::string_view message) {
    const std::string word(message.substr(0, message.find_first_of(" \t,:;")));
    const std::size_t unit_at = word.find_first_not_of("0123456789.");
    if (unit_at == 0 || unit_at == std::string::npos)
        return std::nullopt;
    if (const auto time = parse_duration(word))
        return *time;
    const auto unit = parse_duration("1" + word.substr(unit_at));
    if (!unit)
        return std::nullopt;
    const auto scaled = *unit * std::strtod(word.c_str(), nullptr); // as in 1.5s
    return std::chrono::ceil<std::chrono::milliseconds>(
        std::min<decltype(*unit * 1.0)>(scaled, duration_max));
}

std::string with_last_line(const std::string& problem, const child_result& end) {
    return end.stderr_last_line.empty() ? problem : problem + ": " + end.stderr_last_line;
}

} // namespace

/// A ticket starts with a letter, so that no language takes it for a number.
std::string make_ticket(std::mt19937_64& random) {
    constexpr std::string_view symbols = "abcdefghijklmnopqrstuvwxyz234567";
    constexpr std::size_t random_symbol_count = 12;
    std::string ticket = "t";
    for (std::uint64_t bits = random(); ticket.size() <= random_symbol_count;
         bits /= symbols.size())
        ticket += symbols[bits % symbols.size()];
    return ticket;
}

std::optional<run_result> check_fitness(const delivery& task, const worker_options& options) {
    if (auto unreadable = check_headers(task))
        return unreadable;
    if (options.writes_json || !task.body().contains(options.terminator()))
        return std::nullopt;
    return run_result{.status = scheduling::run_status::failed,
                      .error = std::format("unfit as a request: the body contains {}, which would "
                                           "end the request early; use --jsonl",
                                           options.null_terminated ? "a NUL byte" : "a newline"),
                      .may_succeed = false};
}

void append_request(std::string& out, const delivery& task, std::string_view ticket,
                    std::string_view queue, const worker_options& options) {
    if (options.writes_json)
        append_request_line(out, task, ticket, queue);
    else
        out.append(ticket).append(" ").append(task.body());
    out += options.terminator();
}

run_result judge_answer(const child_answer& answer, child_result run,
                        const worker_options& options) {
    run.exit_code = answer.status.value_or(0);
    if (!answer.message.empty())
        run.stderr_last_line = error_line(answer.message);
    run_result result = to_run_result(run, options.stop_codes);
    if (answer.status == scheduling::status_try_later)
        result.requested_delay = requested_delay(answer.message);
    return result;
}

run_result judge_fault(child_fault fault, child_result end, std::string_view malformed,
                       const worker_options& options) {
    if (fault == child_fault::timed_out) {
        end.how = ending::timed_out;
        end.timeout = options.timeout;
    }
    run_result result = to_failure(end);
    if (fault == child_fault::malformed_answer) {
        result.error = std::format("protocol error: expected a status from 0 to 255 after "
                                   "'task-done TICKET', but found '{}'",
                                   error_line(malformed).substr(0, shown_answer_size_max));
    } else if (fault == child_fault::closed_output) {
        result.error = with_last_line("protocol error: the child closed its stdout", end);
    } else if (end.how == ending::exited) {
        result.error = with_last_line(describe(end) + " without an answer", end);
    }
    if (fault == child_fault::malformed_answer || fault == child_fault::closed_output) {
        result.exit_status.reset(); // the status only shows how the child reacted to TERM
        result.died_of_stop = false;
    }
    return result;
}

bool ends_with_answer(std::string_view output) {
    constexpr std::string_view prefix = "task-done ";
    if (output.ends_with('\n'))
        output.remove_suffix(1);
    const std::string_view line = output.substr(output.rfind('\n') + 1);
    if (!line.starts_with(prefix))
        return false;
    const std::size_t ticket_end = line.find(' ', prefix.size());
    return ticket_end != std::string_view::npos &&
           line.find_first_of("0123456789", ticket_end) == ticket_end + 1;
}

scheduling::run_result judge_unrequested_answer(const child_result& end) {
    scheduling::run_result result = to_failure(end);
    result.error = "protocol error: the command has printed task-done, as a long-lived handler "
                   "does; give the worker --stay-open, or change that line";
    result.exit_status.reset();
    return result;
}

std::string explain_failed_start(child_fault fault, const child_result& end,
                                 const worker_options& options) {
    switch (fault) {
    case child_fault::closed_input:
        return with_last_line("the child closed its stdin before it read a request", end);
    case child_fault::closed_output:
        return with_last_line("the child closed its stdout before it read a request", end);
    case child_fault::start_timed_out:
        return std::format("the child read no request within --start-timeout ({})",
                           spell_duration(options.start_timeout));
    default:
        if (end.how == ending::could_not_execute || end.how == ending::could_not_start)
            return std::format("'{}': {}", options.command.front(), describe(end));
        return with_last_line(
            std::format("the child ended with {} before it read a request", describe(end)), end);
    }
}

std::string diagnose(const pipe_reader& reader) {
    constexpr std::string_view answering =
        "print 'task-done TICKET STATUS' on stdout with the request's ticket, and flush it";
    if (reader.is_leader) {
        return std::format("the child is waiting for input again without having answered, so it "
                           "probably did not flush; {}",
                           answering);
    }
    return std::format("the child has not answered, and its inner command '{}' is reading stdin; "
                       "run that command with </dev/null, or if it is the handler itself, {}",
                       reader.name, answering);
}

} // namespace taskwire::tools::worker
