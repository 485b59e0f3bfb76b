#include <taskwire/detail/consuming/consumer_opening.hpp>

#include <algorithm>

#include <taskwire/detail/async/delivery_hold.hpp>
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

/// One call of `await_first_copies`. Its timer keeps it alive.
class first_copies : public std::enable_shared_from_this<first_copies> {
  public:
    first_copies(std::shared_ptr<consumer_core> consumer, operation_id operation,
                 consumer_callback done)
        : consumer_(std::move(consumer)),
          operation_(operation != 0 ? operation : next_operation()),
          done_(std::move(done)),
          timer_(consumer_->get_strand(), wait_max) {}

    void start() {
        hold().openings.add(operation_, bind(&first_copies::finish));
        timer_.async_wait([self = shared_from_this()](std::error_code) { self->stop_waiting(); });
        make_round_trip();
    }

  private:
    static constexpr std::chrono::seconds wait_max{3};

    delivery_hold& hold() const { return delivery_hold::of(consumer_->queue()); }
    close_callback bind(void (first_copies::*step)()) {
        return [weak = weak_from_this(), step](const failure&) {
            if (const auto self = weak.lock(); self && self->done_)
                ((*self).*step)();
        };
    }

    /// Sends a request whose answer arrives after the deliveries that were waiting in the queue. A
    /// repeated basic.qos needs no permission, and changes nothing. It is skipped on a blocked
    /// connection, where it would time out.
    void make_round_trip() {
        if (consumer_->channel()->owner().machine().blocked())
            return consumer_->queue().push([self = shared_from_this()] { self->stop_waiting(); });
        const spec::basic::qos same{.prefetch_count = consumer_->options().prefetch_count};
        consumer_->channel()->request(
            proto::encode_method(same), 0,
            [&queue = consumer_->queue(), next = bind(&first_copies::on_answer)](
                const failure&, const proto::event::reply*) mutable {
                queue.push([next = std::move(next)]() mutable { next({}); });
            });
    }

    /// Rejecting a saved message makes the broker send the next one, which may need saving too. So
    /// each hold is followed by another round trip.
    void on_answer() {
        if (!hold().is_on() || consumer_->channel()->reason())
            return stop_waiting();
        hold().end_waiters.add(0, bind(&first_copies::make_round_trip));
    }

    void stop_waiting() {
        if (done_)
            hold().openings.cancel(operation_);
    }

    void finish() {
        timer_.cancel();
        done_({}, consumer_);
    }

    std::shared_ptr<consumer_core> consumer_;
    operation_id operation_;
    consumer_callback done_;
    asio::steady_timer timer_;
};

} // namespace

failure consumer_request::refusal() const {
    constexpr std::size_t name_size_max = 255;
    if (failed_queue.empty() || (failed_queue != queue && failed_queue.size() <= name_size_max))
        return {};
    return failure_with(make_error_code(std::errc::invalid_argument),
                        "consumer_options::failed_queue must name another queue than the "
                        "consumer's, in at most 255 bytes");
}

consumer_callback await_first_copies(operation_id operation, consumer_callback done) {
    return [operation, done = std::move(done)](const failure& fault,
                                               std::shared_ptr<consumer_core> consumer) mutable {
        if (fault)
            return done(fault, nullptr);
        consumer->follow_holds();
        if (!consumer->may_save() || consumer->options().on_demand)
            return done({}, std::move(consumer));
        std::make_shared<first_copies>(std::move(consumer), operation, std::move(done))->start();
    };
}

void open_consumer(connection_core& on, consumer_request wanted, operation_id operation,
                   consumer_callback done) {
    if (const auto refusal = wanted.refusal())
        return done(refusal, nullptr);
    auto core = std::make_shared<consumer_core>(on.queue(), std::move(wanted));
    on.open_channel(
        operation,
        [core = std::move(core), operation, done = await_first_copies(operation, std::move(done))](
            const failure& what, const std::shared_ptr<channel_core>& channel) mutable {
            if (what)
                return done(what, nullptr);
            start_new_consumer(core, channel, operation,
                               [core, done = std::move(done)](const failure& fault) mutable {
                                   done(fault, fault ? nullptr : core);
                               });
        });
}

void start_new_consumer(std::shared_ptr<consumer_core> consumer,
                        const std::shared_ptr<channel_core>& channel, operation_id operation,
                        close_callback done) {
    std::make_shared<consumer_opening>(std::move(consumer), operation, std::move(done))
        ->start(channel);
}

} // namespace taskwire::detail
