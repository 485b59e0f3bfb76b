#include <commands/worker/scheduler/lost_deliveries.hpp>

#include <commands/worker/scheduler/idle_watch.hpp>

#include <utility>

namespace taskwire::tools::scheduling {

void lost_deliveries::on_delivery(const task_facts& task, time_point now) {
    link_ = link_state::unsettled;
    if (!task.is_again || !ids_.contains(task.id))
        return;
    forget();
    // The redeliveries from the connection's other channels may arrive a little later.
    awaited_until_ = now + idle_watch::return_time_max;
}

void lost_deliveries::on_answer() {
    if (link_ == link_state::asking)
        link_ = link_state::settled;
}

void lost_deliveries::on_disconnected(std::set<std::string> held_ids, time_point now) {
    if (std::exchange(link_, link_state::settled) == link_state::settled)
        return;
    // If the deliveries of an earlier lost connection are still awaited, keep no ids, so that no
    // redelivery ends the wait. A redelivery from one lost connection does not prove that the
    // broker has also requeued the deliveries of the other connection.
    ids_ = !have_returned_ && are_awaited(now) ? std::set<std::string>{} : std::move(held_ids);
    ids_.erase("");
    awaited_until_ = never;
    have_returned_ = false;
}

void lost_deliveries::on_reconnected(time_point now) {
    if (awaited_until_ == never)
        awaited_until_ = now + wait_max;
}

void lost_deliveries::forget() {
    ids_.clear();
    awaited_until_ = {};
    have_returned_ = true;
}

} // namespace taskwire::tools::scheduling
