#pragma once

#include <commands/worker/intake/ack_receipts.hpp>
#include <commands/worker/intake/in_flight.hpp>
#include <commands/worker/scheduler/actions.hpp>

#include <functional>
#include <utility>
#include <vector>

namespace taskwire::tools::worker {

/// Sends the scheduler's acknowledgements and requeues, with as few frames as possible. The library
/// would merge only the deliveries of one consumer, and ack_receipts could not count the frames.
/// *Lifetimes*: it must outlive the run of the event loop; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class ack_sender {
  public:
    /// Called for the requests that set action::settle::reports_sent or reports_received.
    struct handlers {
        std::function<void(scheduling::delivery_number, settle_result)> on_sent;
        std::function<void(scheduling::delivery_number, bool is_certain)> on_received;
    };

    ack_sender(in_flight& deliveries, ack_receipts& receipts, handlers report)
        : deliveries_(deliveries), receipts_(receipts), report_(std::move(report)) {}

    /// A requeue is sent at once, an acknowledgement by flush().
    void settle(const scheduling::action::settle& request);
    void flush();
    /// Holds back further acknowledgements on this channel until release().
    void hold(const scheduling::origin& origin) { held_origins_.push_back(origin); }
    void release(std::size_t queue);
    bool holds_any() const { return !held_.empty(); }
    ack_receipts& receipts() { return receipts_; }
    /// True if the scheduler is waiting for on_sent of a pending acknowledgement.
    bool has_urgent() const;

  private:
    struct settlement {
        scheduling::action::settle request;
        scheduling::origin origin;
        delivery_source source;
        delivery_id id;
        /// Identifies the consumer or basic.get that took the delivery. A quorum queue needs a
        /// separate settlement for each holder.
        std::uint64_t holder = 0;
    };

    /// Settles `last`, and with `is_multiple` also the earlier deliveries of its channel. `covered`
    /// lists the requests whose outcome may have to be reported.
    void send(const settlement& last, bool is_multiple, std::size_t holder_count,
              const std::vector<scheduling::action::settle>& covered);

    in_flight& deliveries_;
    ack_receipts& receipts_;
    handlers report_;
    std::vector<settlement> pending_;
    std::vector<scheduling::origin> held_origins_;
    std::vector<settlement> held_;
};

} // namespace taskwire::tools::worker
