#pragma once

#include <queues/broker/control_channel.hpp>
#include <queues/stats/queue_status.hpp>

#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <string>

namespace taskwire::tools::stats {

/// The queue from which the workers of a work queue consume roll-call questions.
struct roll_call_site {
    std::string address;
    std::optional<std::size_t> listener_count = {}; // empty if there is no queue at the address
    roll_call_coverage coverage = roll_call_coverage::complete;
    bool is_standby = false;

    /// True if the roll-call queue exists, which shows that a worker has used it lately.
    /// `is_standby` means that the roll-call queue is unavailable, but exists.
    bool is_in_use() const { return is_standby || listener_count; }
};

/// Finds the queue on which workers listen for roll calls. The usual queue is QUEUE.roll-call, a
/// classic queue on one node. While that node is down, the workers listen on a standby queue
/// instead. So the standby queue is checked only after the usual queue has failed to answer, and
/// from then on for as long as the standby queue has listeners.
/// *Lifetimes*: it must outlive its coroutines; the channel is borrowed.
/// *Thread safety*: none; everything on the strand.
class roll_call_locator {
  public:
    /// `answer_time` is how long the workers may take to answer. The broker gets at least as long
    /// to answer a request about the roll-call queue.
    explicit roll_call_locator(control_channel& control,
                               std::chrono::milliseconds answer_time = {});

    /// `effort` matters while the usual queue is unavailable. With rigor::light, a recent result
    /// without listeners may be reused. From rigor::proven on, the usual queue is asked even if the
    /// standby queue has listeners.
    /// *Errors*: throws taskwire::error.
    asio::awaitable<roll_call_site> locate(std::string queue, rigor effort = rigor::usual);

  private:
    using clock = std::chrono::steady_clock;

    /// What is known about the usual queue of one roll call.
    struct record {
        std::optional<error> outage;   // the last error, while the queue is unavailable
        clock::time_point changed_at;  // when an outage has started or ended
        clock::time_point empty_until; // until then, assume no listener on the standby queue
    };

    /// ask_usual_queue() and ask_standby_queue() count the listeners, and update `records_`.
    /// ask_usual_queue() returns nothing if the usual queue is unavailable.
    asio::awaitable<std::optional<roll_call_site>> ask_usual_queue(std::string queue,
                                                                   std::chrono::milliseconds limit);
    asio::awaitable<roll_call_site> ask_standby_queue(std::string queue);
    roll_call_coverage coverage_of(const std::string& queue) const;

    control_channel& control_;
    std::chrono::milliseconds first_limit_;
    std::map<std::string, record> records_; // by work queue
};

/// Why a roll call of `queue` with that coverage may miss workers.
std::string describe_gap(const std::string& queue, roll_call_coverage coverage);

} // namespace taskwire::tools::stats
