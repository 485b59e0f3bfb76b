#pragma once

#include <common/cli/selection_options.hpp>
#include <queues/admin/session.hpp>
#include <queues/broker/queue_traits.hpp>
#include <queues/broker/related_queues.hpp>
#include <queues/browse/queue_pass.hpp>

#include <functional>
#include <optional>
#include <string>

namespace taskwire::tools::admin {

/// The properties of a queue that decide whether its tasks are put back by requeue or by copy.
struct source_queue {
    std::string name;
    browse::requeue_rule requeues = {};
    table arguments = {};               // empty if they cannot be read
    bool is_ours = false;               // taskwire uses the queue, so consumers understand copies
    bool may_hold_dead_letters = false; // it is not known to be a work queue
};

/// Finds out the name, the requeue rule and the arguments of a queue; nothing if it is missing.
/// *Errors*: throws advice_error if the queue must not be read.
asio::awaitable<std::optional<source_queue>>
examine_queue(client main_client, control_channel& control, std::string queue);

/// Reads the arguments of an existing queue. The first guess is that taskwire has declared the
/// queue as a quorum work queue, or as a failed queue with the usual name. If that guess is right,
/// the broker logs no error.
asio::awaitable<queue_inspection> inspect_usual_queue(control_channel& control, std::string queue);

/// The option --unchecked, which turns off the checks of a pass and of a move_target.
option unchecked_option(bool& out);

/// Adjusts the plan of a pass to the properties of the queue that will be read. *Errors*: throws
/// advice_error if the queue must not be read.
using pass_planner = std::function<void(const source_queue&, browse::pass_plan&)>;

/// A pass_planner that puts messages back by requeue instead of by copy. It applies to retry and
/// lease queues, and to other applications' queues in which a requeue does not count towards a
/// delivery limit. Work queues of taskwire still get copies, because workers would count a requeue
/// as a crash.
void requeue_foreign_messages(const source_queue& source, browse::pass_plan& plan);

/// Completes a plan that searches for selected tasks. If the unselected tasks are put back by copy,
/// the pass reads the whole queue, which keeps their order. If they are requeued, they all stay
/// unacknowledged until the end, so the number of tasks to read is limited.
void plan_search(browse::queue_pass& pass, browse::pass_plan& plan);
/// Warns and returns false if a search has stopped before the end of the queue. Returns true if
/// another pass was reading the queue at the same time; check_overlap() handles that case.
bool check_search_is_complete(reporter& log, browse::queue_pass& pass, const std::string& queue);
/// Call this if another pass was reading `queue` during a search, because the search could not see
/// the tasks that the other pass held. Reports an error and returns false, unless all selected ids
/// were found.
bool check_overlap(reporter& log, const std::string& queue, const task_search& search);
/// The same for a search that queue_pass::was_overtaken().
bool check_overtaking(reporter& log, const std::string& queue, const task_search& search);
/// Call this if a search has found nothing. Warns if queue_pass::may_have_missed_low_priorities().
void warn_of_low_priorities(reporter& log, const browse::queue_pass& pass,
                            const std::string& queue);

/// Makes a pass over a queue, unless reading could harm the queue. If `main_client` is null, the
/// main connection is opened for the pass and closed afterwards. By default, tasks that stay in the
/// queue are put back as copies; `adapt` can change that. Reports any problem, and returns the exit
/// status.
asio::awaitable<int> pass_over(session& session, client main_client, browse::queue_pass& pass,
                               browse::pass_plan plan, pass_planner adapt);

} // namespace taskwire::tools::admin
