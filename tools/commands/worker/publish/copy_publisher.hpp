#pragma once

#include <commands/worker/scheduler/outbox.hpp>
#include <common/console/reporter.hpp>
#include <common/task_format/format.hpp>
#include <queues/broker/advice.hpp>
#include <queues/broker/control_channel.hpp>
#include <queues/broker/high_priority_retries.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace taskwire::tools::worker {

/// The queues of a worker that take copies of its tasks.
struct copy_queues {
    std::string work; // the names of the retry queues are derived from this name
    std::string failed;
    bool may_create = true;
};

/// Publishes the outbox's copies for one work queue. It declares a missing destination, and logs
/// what stands in the way. The outbox decides when to try again.
/// *Lifetimes*: it must outlive its coroutines. The control channel and the reporter are borrowed.
/// *Thread safety*: none; everything on the strand.
class copy_publisher {
  public:
    struct handlers {
        /// No copy can be kept: the user may not publish, or a task does not fit into a frame.
        std::function<void(const advice&)> on_refused;
        /// A retry queue has confirmed a copy. `at_least` is the minimum time that the copy waits
        /// there.
        std::function<void(const std::string& rung, std::chrono::milliseconds at_least)> on_waiting;
        /// A retry queue that existed earlier has been deleted.
        std::function<void(const std::string& rung)> on_missing_rung;
    };

    copy_publisher(control_channel& by, copy_queues queues, reporter& say, handlers tell);
    copy_publisher(const copy_publisher&) = delete;
    copy_publisher& operator=(const copy_publisher&) = delete;
    ~copy_publisher() = default;

    /// Makes one attempt to publish. `id` is used if the task has no message id.
    asio::awaitable<scheduling::publish_result>
    publish(scheduling::outgoing message, std::shared_ptr<const delivery> task, std::string id);

  private:
    using place = scheduling::destination;

    /// The scheduler identifies a retry queue only by its delay. The task's priority decides
    /// between the normal and the high-priority retry queue for that delay.
    struct target : scheduling::outgoing {
        retry_priority priority = retry_priority::normal;
    };

    task_copy copy_of(const scheduling::outgoing& message, const delivery& task,
                      const std::string& id) const;
    std::string queue_of(const target& where) const;
    asio::awaitable<bool> declare_once(target where);
    asio::awaitable<std::string> declare_rung(std::chrono::milliseconds time);
    scheduling::publish_result judge(const target& where, const publish_outcome& outcome);
    scheduling::publish_result judge_return(const target& where);
    scheduling::publish_result judge_oversized(const target& where);
    advice_context context(const std::string& queue) const;
    scheduling::publish_result refuse(const advice& what);
    void tell(const target& where, const std::string& problem);

    control_channel& by_;
    copy_queues queues_;
    reporter& say_;
    handlers tell_;
    high_priority_retries high_priority_;
    async_mutex declaring_;          // held while the failed queue is declared
    std::set<std::string> declared_; // the queues that are assumed to exist
    /// The retry queues that this worker could not declare, and why. An administrator may still
    /// create them.
    std::map<std::string, advice> refused_;
    std::string told_;               // the last problem, reported once
    bool has_told_of_rungs_ = false; // the warning about missing retry queues has been logged
};

} // namespace taskwire::tools::worker
