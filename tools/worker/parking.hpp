#pragma once

#include <broker/advice.hpp>
#include <broker/carrier.hpp>
#include <broker/high_priority_rungs.hpp>
#include <console/reporter.hpp>
#include <scheduler/desk.hpp>
#include <task_format/task_copy.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace taskwire::tools::worker {

/// The queues of a worker that take copies of its tasks.
struct parking_queues {
    std::string work; // its rungs are named after it
    std::string failed;
    bool may_create = true;
};

/// The hands for copies of tasks: it publishes one to the queue that the desk names, declares that
/// queue if it is missing, and tells people what stands in the way. The desk says when to retry.
/// *Lifetimes*: it must outlive its coroutines. The carrier and the reporter are borrowed.
/// *Thread safety*: none; everything on the strand.
class parking {
  public:
    struct handlers {
        /// No copy can be kept: the user may not publish, or a task does not fit into a frame.
        std::function<void(const advice&)> on_refused;
        /// A rung has confirmed a copy, which stays there for `at_least` so long.
        std::function<void(const std::string& rung, std::chrono::milliseconds at_least)> on_waiting;
        /// A rung that was there has been deleted.
        std::function<void(const std::string& rung)> on_missing_rung;
    };

    parking(carrier& by, parking_queues queues, reporter& say, handlers tell);
    parking(const parking&) = delete;
    parking& operator=(const parking&) = delete;
    ~parking() = default;

    /// One attempt.
    asio::awaitable<scheduling::copy_result> keep(scheduling::order::copy order, task_copy copy,
                                            std::string_view body);

    /// Asks whether the user may publish, by a message that goes to no queue. If not, it says so.
    asio::awaitable<void> check_permission();

  private:
    using place = scheduling::order::copy_place;

    /// The desk names a rung by its time; which of the two it is depends on the task.
    struct destination : scheduling::order::copy {
        retry_priority priority = retry_priority::normal;
    };

    std::string queue_of(const destination& where) const;
    asio::awaitable<bool> declare_once(destination where);
    asio::awaitable<std::string> declare_rung(std::chrono::milliseconds time);
    scheduling::copy_result judge(const destination& where, const publish_outcome& outcome);
    scheduling::copy_result judge_return(const destination& where);
    scheduling::copy_result judge_oversized(const destination& where);
    advice_context context(const std::string& queue) const;
    scheduling::copy_result refuse(const advice& what);
    void tell(const destination& where, const std::string& problem);

    carrier& by_;
    parking_queues queues_;
    reporter& say_;
    handlers tell_;
    high_priority_rungs high_priority_;
    std::set<std::string> declared_;        // queues, as far as we know
    std::map<std::string, advice> refused_; // rungs, and why; an administrator may do it
    std::string told_;                      // the last problem, reported once
    bool has_told_of_rungs_ = false;        // that are missing
};

} // namespace taskwire::tools::worker
