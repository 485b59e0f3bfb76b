#pragma once

#include <commands/worker/scheduler/task_facts.hpp>
#include <commands/worker/scheduler/types.hpp>

#include <chrono>
#include <set>
#include <string>

namespace taskwire::tools::scheduling {

/// Decides for one queue how long the deliveries of a lost connection may still come back.
///
/// A lost connection is assumed to have had unsettled deliveries, unless the worker was idle and
/// got a reply from the broker after its last delivery. The worker's own list of tasks cannot show
/// what is unsettled, because a frozen node also loses acknowledgements and deliveries. The broker
/// requeues all deliveries of a node together, so the first redelivery ends the wait. If other
/// workers receive the redeliveries, the wait lasts for `wait_max`.
/// *Thread safety*: none.
class lost_deliveries {
  public:
    /// With its defaults, RabbitMQ 4.3 takes about 132 s to requeue a frozen node's deliveries.
    static constexpr std::chrono::seconds wait_max{150};

    // --- inputs
    void on_delivery(const task_facts& task, time_point now);
    /// The worker is idle, and asks the broker about the queue.
    void on_question() { link_ = link_state::asking; }
    void on_answer();
    /// `held_ids` are the ids of the tasks that the worker holds.
    void on_disconnected(std::set<std::string> held_ids, time_point now);
    void on_reconnected(time_point now);
    /// Stops waiting for the deliveries of all connections that were lost so far.
    void forget();

    // --- state
    bool are_awaited(time_point now) const { return now < awaited_until_; }
    /// False from the loss of a connection until the first redelivery.
    bool have_returned() const { return have_returned_; }

  private:
    enum class link_state { unsettled, asking, settled };

    link_state link_ = link_state::unsettled;
    std::set<std::string> ids_;
    time_point awaited_until_ = {}; // `never` until the worker has reconnected
    bool have_returned_ = true;
};

} // namespace taskwire::tools::scheduling
