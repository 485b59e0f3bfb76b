#include <taskwire/detail/consuming/consumer_opening.hpp>

#include <algorithm>

#include <taskwire/detail/consuming/consumer_core.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>
#include <taskwire/proto/growing_pause.hpp>

namespace taskwire::detail {
namespace {

/// One call of `start_new_consumer`.
class consumer_opening : public std::enable_shared_from_this<consumer_opening> {
  public:
    consumer_opening(std::shared_ptr<consumer_core> consumer, operation_id operation,
                     close_callback done)
        : consumer_(std::move(consumer)),
          operation_(operation != 0 ? operation : next_operation()),
          done_(std::move(done)),
          timer_(consumer_->get_strand()) {}

    void start(const std::shared_ptr<channel_core>& channel) {
        consumer_->start(channel, operation_,
                         [self = shared_from_this(), channel](const failure& fault) {
                             if (fault)
                                 channel->release();
                             self->on_answer(fault);
                         });
    }

  private:
    static constexpr std::chrono::seconds retry_time_max{3};

    /// Source: RabbitMQ 4.3, rabbit_stream_queue.erl, consume/3.
    static bool lacks_replica(const failure& fault) {
        return fault.code == reply_code::precondition_failed &&
               proto::is_away_answer(reason_of(fault));
    }

    session& connection() const { return consumer_->channel()->owner(); }

    void on_answer(const failure& fault) {
        deadline_ = std::min(deadline_, now() + retry_time_max);
        if (!lacks_replica(fault) || now() >= deadline_)
            return done_(fault);
        // The pause is an operation of the session, so a cancellation or a loss ends it.
        state_ = state::pausing;
        connection().wait_closed(operation_, [self = shared_from_this()](const failure& outcome) {
            self->on_pause_end(outcome);
        });
        timer_.expires_at(std::min(deadline_, now() + pause_.next()));
        timer_.async_wait([self = shared_from_this()](std::error_code) {
            if (self->state_ != state::pausing)
                return;
            self->state_ = state::due;
            self->connection().cancel(self->operation_);
        });
    }

    void on_pause_end(const failure& outcome) {
        const bool is_due = std::exchange(state_, state::starting) == state::due;
        timer_.cancel();
        if (connection().has_ended())
            return done_({errc::connection_closed, outcome.reason});
        if (!is_due || consumer_->has_ended())
            return done_(outcome);
        connection().open_channel(
            operation_, [self = shared_from_this()](const failure& fault,
                                                    const std::shared_ptr<channel_core>& channel) {
                if (fault)
                    return self->done_(fault);
                self->consumer_->forget_position();
                self->start(channel);
            });
    }

    enum class state : std::uint8_t { starting, pausing, due };

    std::shared_ptr<consumer_core> consumer_;
    operation_id operation_;
    close_callback done_;
    asio::steady_timer timer_;
    proto::growing_pause pause_{std::chrono::milliseconds{100}, std::chrono::seconds{1}};
    time_point deadline_ = never;
    state state_ = state::starting;
};

} // namespace

void start_new_consumer(std::shared_ptr<consumer_core> consumer,
                        const std::shared_ptr<channel_core>& channel, operation_id operation,
                        close_callback done) {
    std::make_shared<consumer_opening>(std::move(consumer), operation, std::move(done))
        ->start(channel);
}

} // namespace taskwire::detail
