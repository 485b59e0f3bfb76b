#pragma once

#include <common/cli/selection_options.hpp>
#include <queues/admin/session.hpp>
#include <queues/broker/related_queues.hpp>
#include <queues/browse/queue_pass.hpp>

#include <functional>
#include <string>

namespace taskwire::tools::admin {

/// What decides how a task that was read can go back to its queue.
struct source_queue {
    std::string name;
    bool is_classic = false;
    bool is_requeue_free = false; // it counts towards no delivery limit of the broker
    bool is_ours = false;         // taskwire uses the queue, so its readers understand copies
    bool has_ttl = false;         // by its arguments; AMQP does not show policies
};

/// Adapts a plan to its queue. *Errors*: throws advice_error if the queue must not be read.
using pass_planner = std::function<void(const source_queue&, browse::pass_plan&)>;

/// Workers would count a requeue as a crash. Other messages are better left as they are.
void requeue_foreign_messages(const source_queue& source, browse::pass_plan& plan);

/// Completes a plan that looks for selected tasks. If the others are copied, it reads the whole
/// queue, which keeps their order. Otherwise it must hold them all, so it reads a limited number.
void plan_search(browse::queue_pass& pass, browse::pass_plan& plan);
/// Warns and returns false if such a pass has ended before the end of the queue. If it has
/// overlapped with another, check_overlap() decides instead.
bool check_search_is_complete(reporter& log, browse::queue_pass& pass, const std::string& queue);
/// For a search that has overlapped with another pass over `queue`, which hides the tasks that it
/// holds. Reports that and returns false, unless the search has found all of its ids.
bool check_overlap(reporter& log, const std::string& queue, const task_selection& selection,
                   const task_search& search);

/// Makes a pass over a queue; with a null client it opens one, and closes it afterwards. It refuses
/// a queue that reading could harm. Unless `adapt` decides otherwise, tasks that are kept go back
/// as a worker would hand them back. Reports any problem, and returns the exit status.
asio::awaitable<int> pass_over(session& session, client main_client, browse::queue_pass& pass,
                               browse::pass_plan plan, pass_planner adapt);

} // namespace taskwire::tools::admin
