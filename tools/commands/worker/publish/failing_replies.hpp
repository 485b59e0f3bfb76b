#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

namespace taskwire::tools::worker {

struct reply_timeouts {
    std::chrono::milliseconds full = std::chrono::minutes{1};
    /// The default is longer than the reboot of a node takes.
    std::chrono::milliseconds unavailable = std::chrono::minutes{5};
};

/// Decides how long replies wait for a queue that refuses them. A short outage should fail no task,
/// but a long outage must not hold up the tasks of other producers.
///
/// A nack does not show whether the queue is full or its node is down. So the queue is checked
/// once, when the shorter timeout has passed. The queue counts as full only if it answers the check
/// and still refuses the next reply. *Thread safety*: none.
class failing_replies {
  public:
    using time_point = std::chrono::steady_clock::time_point;

    explicit failing_replies(reply_timeouts timeouts) : timeouts_(timeouts) {}

    /// True if on_checked() must come before the next reply to this queue.
    bool needs_check(const std::string& queue, time_point now) const;
    void on_checked(const std::string& queue, bool is_available);
    /// The broker has nacked or returned a reply. Returns false if the reply should not be tried
    /// again.
    bool on_refused(const std::string& queue, time_point now);
    /// The queue has accepted a reply, or is gone.
    void forget(const std::string& queue) { queues_.erase(queue); }

  private:
    enum class queue_state : std::uint8_t { unchecked, available, unavailable };
    struct entry {
        time_point since;
        queue_state state = queue_state::unchecked;
    };

    reply_timeouts timeouts_;
    std::map<std::string, entry> queues_;
};

} // namespace taskwire::tools::worker
