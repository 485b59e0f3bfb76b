#pragma once

#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <taskwire/detail/consuming/consumer_core.hpp>
#include <taskwire/detail/consuming/delivery_order.hpp>
#include <taskwire/detail/consuming/limit_watch.hpp>
#include <taskwire/detail/consuming/requeue_schedule.hpp>

namespace taskwire::detail {

inline constexpr std::string_view late_handler_warning =
    "a handler finished too late, so its message will be redelivered";

/// What a handler has thrown.
struct handler_failure {
    explicit handler_failure(const std::exception_ptr& thrown);
    failure to_failure() const { return failure_with(errc::handler_failed, cause); }

    std::string cause;
    bool is_permanent = false;
};

/// What the handler's loop or thread does after a failure.
struct next_step {
    time_point pause_end{}; ///< an interruption of the consumer ends the pause earlier
    bool retries = false;   ///< it then asks `may_retry`, and calls the handler again
};

/// Decides what follows an exception of a consumer's handler, and does it, for all three APIs.
/// `plan_failure` and `splits_batch` have the rules.
/// *Thread safety*: only on the strand.
class failed_deliveries : public std::enable_shared_from_this<failed_deliveries> {
  public:
    /// Tells the caller of a request that it has failed for good, and calls `settle`.
    using error_reply = std::function<void(const delivery& request, std::string_view cause,
                                           const std::function<void()>& settle)>;

    failed_deliveries(std::shared_ptr<consumer_core> consumer, const run_options& options);

    void set_demand(std::uint16_t count) { schedule_->set_demand(count); }
    void set_error_reply(error_reply reply) { error_reply_ = std::move(reply); }

    /// Logs an exception. If there is no log, it returns the line for stderr.
    std::string report(const handler_failure& thrown, std::size_t batch_size = 1) const;
    /// Settles the delivery or batch of a handler that has thrown, or holds it for a retry. It may
    /// first ask the broker whether the queue is a stream. `has_failed_before` refers to the
    /// handler's previous call.
    void settle(delivery_span batch, handler_failure thrown, bool has_failed_before,
                operation_id operation, callback<const failure&, next_step&&> done);
    /// After the pause of a retry in place. False if the delivery has gone back instead, because
    /// the consumer stops, or its acknowledgement would soon be late.
    bool may_retry(delivery_id message);
    /// After the pause: leaves those deliveries in `batch` that the handler gets again.
    void keep_retries(std::vector<delivery>& batch, const next_step& step);
    /// Returns a delivery to its queue, without a further call of the handler.
    void give_back(const delivery& message);
    /// The handler will not be called again for a delivery that was to be retried in place.
    void abandon_retry(delivery_id message);
    /// Call this whenever a handler returns.
    void on_success(delivery_id message, bool is_redelivered);
    /// The same, and acknowledges the deliveries. It warns once if that is too late.
    void acknowledge(delivery_span batch);
    /// The handlers stop, although the consumer goes on.
    void stop() { is_stopped_ = true; }

    /// A delivery that had arrived by then follows a failed one back to the queue, unhandled.
    time_point returned_at() const { return returned_at_; }
    bool must_return(const delivery& message) const { return arrival_of(message) <= returned_at_; }

    /// They complete when the consumer ends or loses deliveries, which makes a pause pointless.
    waiters<>& interruption_waiters() { return interruption_waiters_; }
    /// The consumer has ended, or the broker has taken deliveries back.
    void on_consumer_interrupted();
    /// The consumer's end, with advice if a delivery that waited for its retry may have timed out.
    failure with_remedy(const failure& end) const;

    /// A settlement with `multiple` leaves out the deliveries that wait for a retry.
    bool withholds_any() const;
    bool withholds(delivery_id message) const;

  private:
    /// A delivery that is retried in place.
    struct retried_delivery {
        std::uint64_t failure_count = 0; ///< on its own
        int batch_failure_count = 0;
        std::size_t fingerprint = 0;
        time_point return_at{};
        bool is_pausing = false;
    };

    next_step act(delivery_span batch, const handler_failure& thrown, bool has_failed_before);
    next_step act_on_message(const delivery& message, const handler_failure& thrown,
                             bool has_failed_before);
    next_step act_on_batch(delivery_span batch, const handler_failure& thrown);
    next_step retry_in_place(delivery_span batch, retried_delivery retried);
    void give_up(const delivery& message, const handler_failure& thrown, failure_action action,
                 std::uint64_t failure_count);
    void return_to_queue(delivery_id message, const retried_delivery& retried);
    bool needs_order() const;
    bool is_stopping() const { return is_stopped_ || consumer_->is_ending(); }

    std::shared_ptr<consumer_core> consumer_;
    run_options options_;
    std::shared_ptr<requeue_schedule> schedule_;
    error_reply error_reply_;
    std::map<delivery_id, retried_delivery, delivery_order> retried_;
    message_memory returned_counts_; ///< so that the attempts of a message add up when it returns
    time_point returned_at_ = time_point::min();
    bool is_stopped_ = false;
    waiters<> interruption_waiters_;
};

} // namespace taskwire::detail
