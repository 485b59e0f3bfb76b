#pragma once

#include <memory>

#include <taskwire/detail/consuming/consumer_core.hpp>
#include <taskwire/detail/publishing/observing.hpp>
#include <taskwire/detail/rpc/call_table.hpp>
#include <taskwire/rpc_options.hpp>

namespace taskwire::detail {

/// The calls of an `rpc_client`. They go out on the channel of the consumer that takes their
/// replies, and only while that consumes: the broker refuses them otherwise.
///
/// *Lifetimes*: it ends with its consumer, which holds it until then.
/// *Thread safety*: only on the strand.
/// *Source*: RabbitMQ, rabbit_channel.erl, override_reply_to.
class rpc_core : public std::enable_shared_from_this<rpc_core> {
  public:
    /// The consumer that `open` needs.
    static consumer_request replies();
    static std::shared_ptr<rpc_core> open(const std::shared_ptr<consumer_core>& consumer,
                                          const rpc_options& options);
    rpc_core(std::shared_ptr<consumer_core> consumer, const rpc_options& options);

    const strand& get_strand() const { return consumer_->get_strand(); }
    completion_queue& queue() const { return consumer_->queue(); }
    const rpc_options& options() const { return options_; }
    const final_reason& why_ended() const { return consumer_->why_ended(); }

    void call(observed_outgoing request, std::chrono::milliseconds longest, operation_id operation,
              delivery_callback done);
    void close(operation_id operation, close_callback done);
    /// The last handle is gone: closes when the last call has ended.
    void release(std::shared_ptr<void> held);
    void cancel(operation_id operation);

    void on_returned(const proto::event::returned& returned);
    void on_writable() { send_waiting(); }
    void on_closed();

  private:
    struct pending {
        time_point deadline;
        operation_id operation = 0;
        delivery_callback done;
        outgoing request; ///< until it is sent
        publish_observation observation;
    };
    using call_map = call_table<pending>;

    void on_event(consumer_event event);
    void on_reply(delivery reply);
    void end(const failure& why);
    failure refusal_of(const outgoing& request) const;
    void send_waiting();
    failure send(call_id id, pending& which);
    bool is_sent(call_id id) const { return id <= last_sent_; }
    call_map::iterator find_sent(const spec::basic::properties& answer);
    void complete(call_map::iterator which, const failure& what, delivery reply = {});
    void close_if_unused();
    void expire(call_map::iterator late);

    std::shared_ptr<consumer_core> consumer_;
    rpc_options options_;
    std::shared_ptr<channel_core> channel_; ///< nullptr while there is none
    std::shared_ptr<void> held_;            ///< since the last handle is gone
    bool is_released_ = false;

    call_map calls_;
    call_id last_sent_ = 0;
    std::size_t waiting_bytes_ = 0;
};

} // namespace taskwire::detail
