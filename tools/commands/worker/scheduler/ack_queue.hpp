#pragma once

#include <commands/worker/scheduler/action_queue.hpp>
#include <commands/worker/scheduler/gathering.hpp>
#include <commands/worker/scheduler/options.hpp>
#include <commands/worker/scheduler/task_facts.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <variant>
#include <vector>

namespace taskwire::tools::scheduling {

/// The acknowledgement of a task that has a result.
struct finished_ack {
    task_name task;
    origin from;
    /// The crash count to record if the broker turns out to have taken the task back.
    std::uint64_t lost_runs = 0;
};
/// The acknowledgement of a task's original message, which a copy in a lease queue replaces.
struct lease_ack {
    std::uint64_t lease = 0;
};
/// The settlement of a task that is handed back.
struct return_ack {};
using awaited_ack = std::variant<finished_ack, lease_ack, return_ack>;

/// Holds back acknowledgements and requeues until the scheduler has cancelled the consumers that
/// must not get new credit. After sending a settlement, the ack_queue keeps the awaited_ack until
/// the driver reports the outcome.
/// *Lifetimes*: the action queue is borrowed. *Thread safety*: none.
class ack_queue {
  public:
    ack_queue(const scheduler_options& options, action_queue& actions);

    void settle(delivery_number delivery, bool requeues, std::optional<awaited_ack> awaited);
    /// Tells the driver to drop the delivery, once the pending settlements have been sent.
    void forget(delivery_number delivery) { forgotten_.push_back({delivery}); }
    /// True if flush() should wait for more settlements.
    bool is_gathering(time_point now);
    void flush();
    /// Asks the driver to report when the broker has received the pending settlements. Returns true
    /// if no such report is outstanding.
    bool request_receipts();

    /// Returns the awaited_ack that was passed to settle(), or nothing if on_received() came first.
    std::optional<awaited_ack> on_sent(delivery_number delivery);
    /// Returns the awaited_ack that was passed to settle(), or nothing if only request_receipts()
    /// has asked for this report.
    std::optional<awaited_ack> on_received(delivery_number delivery);
    /// True until the broker has the settlements of all tasks that were handed back.
    bool awaits_return() const { return return_count_ > 0; }

  private:
    action_queue& actions_;
    gathering gathering_;
    std::vector<action::settle> settlements_;
    std::vector<action::forget> forgotten_;
    std::map<delivery_number, awaited_ack> awaited_;
    std::set<delivery_number> receipts_;
    std::size_t return_count_ = 0;
};

} // namespace taskwire::tools::scheduling
