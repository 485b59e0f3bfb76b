#pragma once

#include <commands/worker/worker_options.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace taskwire::tools::worker {

/// What happens to a reply that its queue has refused.
enum class refused_reply : std::uint8_t {
    retry,
    discard, // its caller has stopped waiting
    fail,
};

/// Decides how long replies wait for a queue that refuses them. A short outage should fail no task,
/// but a long outage must not hold up the tasks of other producers.
///
/// A nack does not show whether the queue is full or its node is down. So the queue is checked
/// once, when the shorter timeout has passed. The queue counts as full only if it answers the check
/// and still refuses the next reply.
///
/// All times count from the queue's first refusal, so its replies share one wait. That includes
/// `call_timeout`, because a caller assigns no new call to an unavailable queue.
/// *Thread safety*: none.
class failing_replies {
  public:
    using time_point = std::chrono::steady_clock::time_point;
    using optional_timeout = std::optional<std::chrono::milliseconds>;

    explicit failing_replies(reply_timeouts timeouts) : timeouts_(timeouts) {}

    /// True if on_checked() must come before the next reply to this queue.
    bool needs_check(const std::string& queue, time_point now,
                     optional_timeout call_timeout = {}) const;
    void on_checked(const std::string& queue, bool is_available);
    /// The broker has nacked or returned a reply.
    refused_reply on_refused(const std::string& queue, time_point now,
                             optional_timeout call_timeout = {});
    /// The queue has accepted a reply, or is gone.
    void forget(const std::string& queue) { queues_.erase(queue); }

  private:
    enum class queue_state : std::uint8_t { unchecked, available, unavailable };
    struct entry {
        time_point since;
        queue_state state = queue_state::unchecked;
        /// After a discarded reply, no retry will notice the queue's return. So a refusal after
        /// this time counts as a new outage.
        time_point expires_at = time_point::max();
    };

    reply_timeouts timeouts_;
    std::map<std::string, entry> queues_;
};

} // namespace taskwire::tools::worker
