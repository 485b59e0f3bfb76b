#pragma once

#include <atomic>
#include <deque>
#include <exception>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <vector>

#include <asio/cancellation_signal.hpp>

#include <taskwire/detail/consuming/consumer_core.hpp>
#include <taskwire/detail/handlers/any_handler.hpp>
#include <taskwire/detail/handlers/handler_machine.hpp>

namespace taskwire::detail {

struct call_result {
    handler_call call{};
    response answer{};
    std::exception_ptr thrown{};
    bool is_abandoned = false; ///< by `pthread_cancel`
};

/// What the handlers' threads have done, in one post to the strand.
struct call_report {
    std::vector<delivery> finished; ///< single deliveries that need only an acknowledgement
    /// Handlers of `finished` that have not taken another delivery.
    std::size_t free_count = 0;
    std::vector<call_result> results; ///< of all other calls
};

/// Passes the calls of a handler from the strand to the handler's executor, and reports on them.
///
/// A *job* on that executor takes the oldest queued call. Waking a thread costs more than a quick
/// handler, so while calls are quick, one job makes several calls in a row. A spare job then waits
/// in the executor, so that a free thread takes over if a call turns out to be slow.
///
/// The *lookahead* holds deliveries that the strand has taken in advance. After a successful call,
/// the thread continues with the next of these, and need not wait for the strand.
///
/// The reports and the program's operations both reach the strand in the order of their posting. A
/// result is added to the last report only if no operation has been posted since that report. So
/// the automatic acknowledgement never overtakes a settlement that the handler has made itself.
/// *Lifetimes*: its jobs keep it alive, also beyond the connection's io_context.
/// *Thread safety*: the public functions only on the strand.
class call_queue : public std::enable_shared_from_this<call_queue> {
  public:
    /// The handlers' threads post `on_report` to the strand. Once the consumer's end is requested,
    /// they take no more deliveries from the lookahead.
    call_queue(std::shared_ptr<const any_handler> handler, const consumer_core& consumer,
               std::function<void()> on_report);

    /// `start_jobs` must follow.
    void push(handler_call call);
    void start_jobs();
    /// Takes back the calls that have not started.
    std::deque<handler_call> withdraw();

    /// Returns how many deliveries it has taken.
    std::size_t extend_lookahead(handler_machine& source);
    std::vector<delivery> withdraw_lookahead();

    /// Returns the oldest report. Call it once for each `on_report`.
    call_report take_report();

    void cancel_coroutines();
    /// True if a running handler itself has requested this drain.
    bool is_source_of(const drain_request& request);
    /// No further call starts, the executor may run out of work, and the consumer may be destroyed.
    void close();

  private:
    class job;

    /// A running job. Asio's cancellation is not thread-safe, so a coroutine has its own strand.
    struct caller {
        drain_request identity;
        std::optional<strand> executor{};
        std::weak_ptr<asio::cancellation_signal> signal{};
    };

    call_report& open_report();
    bool reserve_job();
    void post_jobs(const any_handler& handler);

    proto::ring<delivery> taken_; ///< a buffer of the strand

    std::mutex mutex_;
    std::shared_ptr<const any_handler> handler_;
    const std::atomic<bool>& is_end_requested_;
    const completion_queue& home_;
    std::function<void()> on_report_;
    proto::ring<call_report> reports_;
    std::uint64_t reported_at_ = 0; ///< the `dispatch_count` when the last one was posted
    std::deque<handler_call> queued_;
    proto::ring<delivery> lookahead_;
    std::list<caller> callers_;
    std::size_t waiting_job_count_ = 0; ///< posted, and not started yet
    bool are_calls_quick_ = false;
};

} // namespace taskwire::detail
