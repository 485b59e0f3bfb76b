#pragma once

#include <commands/worker/scheduler/action_queue.hpp>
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
    std::uint64_t lost_runs = 0; // if the broker has taken the task back
};
/// That of an original, which the copy in a lease replaces.
struct lease_ack {
    std::uint64_t lease = 0;
};
/// The settlement of a task that is handed back.
struct return_ack {};
using awaited_ack = std::variant<finished_ack, lease_ack, return_ack>;

/// Holds acknowledgements and requeues until the scheduler has cancelled the consumers that must
/// not get new credit. It then keeps what depends on each until the driver reports its outcome.
/// *Lifetimes*: the action queue is borrowed. *Thread safety*: none.
class ack_queue {
  public:
    ack_queue(const scheduler_options& options, action_queue& actions);

    void settle(delivery_number delivery, bool requeues, std::optional<awaited_ack> awaited);
    /// Lets the driver drop the delivery, after the settlements.
    void forget(delivery_number delivery) { forgotten_.push_back({delivery}); }
    /// True if flush() should wait for more. With a prefetch and short tasks, a write for each
    /// acknowledgement would cost more than the task.
    bool is_gathering(time_point now);
    void flush();
    /// Asks for proof that the broker has the settlements that wait here. Returns true if no such
    /// proof is outstanding.
    bool request_receipts();

    /// Returns nothing if on_received() came first.
    std::optional<awaited_ack> on_sent(delivery_number delivery);
    /// Returns nothing if only request_receipts() has asked.
    std::optional<awaited_ack> on_received(delivery_number delivery);
    /// True until the broker has the settlements of all tasks that were handed back.
    bool awaits_return() const { return return_count_ > 0; }

  private:
    action_queue& actions_;
    std::size_t gathered_count_max_;
    std::vector<action::settle> settlements_;
    std::vector<action::forget> forgotten_;
    time_point due_at_ = never;
    std::map<delivery_number, awaited_ack> awaited_;
    std::set<delivery_number> receipts_;
    std::size_t return_count_ = 0;
};

} // namespace taskwire::tools::scheduling
