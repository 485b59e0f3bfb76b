#pragma once

#include <commands/worker/scheduler/child_supervisor.hpp>
#include <commands/worker/scheduler/run_result.hpp>
#include <commands/worker/worker_options.hpp>
#include <common/process/answer_scanner.hpp>
#include <common/process/child.hpp>
#include <common/process/session_probe.hpp>

#include <taskwire/message.hpp>

#include <optional>
#include <random>
#include <string>
#include <string_view>

/// The requests of --stay-open, and what a child's answer or its end means for a task.
/// docs/handlers.md specifies the protocol.
namespace taskwire::tools::worker {

/// A random word of lower-case letters and digits.
std::string make_ticket(std::mt19937_64& random);

/// Returns a failed result if the task cannot be sent as a request, and otherwise nothing.
std::optional<scheduling::run_result> check_fitness(const delivery& task,
                                                    const worker_options& options);

/// Appends the request for a task, including its terminator.
void append_request(std::string& out, const delivery& task, std::string_view ticket,
                    std::string_view queue, const worker_options& options);

/// Returns the result of a run whose child has answered. `run` supplies the wall time and the
/// stderr.
scheduling::run_result judge_answer(const child_answer& answer, child_result run,
                                    const worker_options& options);

/// Returns the result of a run whose child has read the request, but has given no valid answer.
/// `end` has the wall time and the stderr of the run; `malformed` is the text after the ticket in a
/// malformed answer.
scheduling::run_result judge_fault(scheduling::child_fault fault, child_result end,
                                   std::string_view malformed, const worker_options& options);

/// True if the last line of `output` has the form of an answer.
bool ends_with_answer(std::string_view output);

/// Returns the result of a run whose command has answered without --stay-open. Such a handler has
/// taken the body for a ticket, so it has not done the work.
scheduling::run_result judge_unrequested_answer(const child_result& end);

/// Why a child has ended before it read a request.
std::string explain_failed_start(scheduling::child_fault fault, const child_result& end,
                                 const worker_options& options);

/// The probable mistake of a child that waits for input without having answered, and its remedy.
std::string diagnose(const pipe_reader& reader);

} // namespace taskwire::tools::worker
