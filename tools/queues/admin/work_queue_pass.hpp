#pragma once

#include <common/cli/selection_options.hpp>
#include <queues/admin/session.hpp>
#include <queues/broker/related_queues.hpp>
#include <queues/browse/queue_pass.hpp>

#include <functional>
#include <string>

namespace taskwire::tools::admin {

/// The properties of a queue that decide whether its tasks are put back by requeue or by copy.
struct source_queue {
    std::string name;
    bool is_classic = false;
    bool is_requeue_free = false; // a requeue does not count towards a delivery limit
    bool is_ours = false;         // taskwire uses the queue, so its readers understand copies
    bool has_ttl = false;         // by its arguments; AMQP does not show policies
};

/// Adapts a plan to its queue. *Errors*: throws advice_error if the queue must not be read.
using pass_planner = std::function<void(const source_queue&, browse::pass_plan&)>;

/// A planner that requeues instead of copying in retry and lease queues, and in queues of other
/// applications where a requeue is free. Work queues of taskwire still get copies, because workers
/// would count a requeue as a crash.
void requeue_foreign_messages(const source_queue& source, browse::pass_plan& plan);

/// Completes a plan that searches for selected tasks. If the other tasks are copied, the pass reads
/// the whole queue, which keeps their order. If they are requeued, it must hold them all
/// unacknowledged, so it reads a limited number.
void plan_search(browse::queue_pass& pass, browse::pass_plan& plan);
/// Warns and returns false if a search has stopped before the end of the queue. Returns true for a
/// search that has overlapped with another pass, which check_overlap() judges.
bool check_search_is_complete(reporter& log, browse::queue_pass& pass, const std::string& queue);
/// Call this if a search has overlapped with another pass over `queue`, whose unacknowledged tasks
/// were invisible. Reports an error and returns false, unless all selected ids were found.
bool check_overlap(reporter& log, const std::string& queue, const task_selection& selection,
                   const task_search& search);

/// Makes a pass over a queue, unless reading could harm the queue. If `main_client` is null, it
/// opens the main connection and closes it afterwards. Unless `adapt` decides otherwise, kept tasks
/// go back as a worker would hand them back. Reports any problem, and returns the exit status.
asio::awaitable<int> pass_over(session& session, client main_client, browse::queue_pass& pass,
                               browse::pass_plan plan, pass_planner adapt);

} // namespace taskwire::tools::admin
