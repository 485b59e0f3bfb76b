#include <taskwire/detail/consuming/commit_wait.hpp>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {
namespace {

constexpr std::chrono::milliseconds commit_check_pause{10};
constexpr std::chrono::seconds commit_time_max{1};

/// Polls the queue's consumer count, because a quorum queue counts a cancelled consumer until its
/// settlements are committed. The methods that make the channel wait for a commit do not help here:
/// the consumer is already cancelled, and basic.get or basic.consume would take a message.
class commit_wait : public std::enable_shared_from_this<commit_wait> {
  public:
    commit_wait(std::shared_ptr<consumer_core> consumer, close_callback done)
        : consumer_(std::move(consumer)),
          done_(std::move(done)),
          deadline_(consumer_->get_strand(), commit_time_max),
          pause_(consumer_->get_strand()) {}

    void start() {
        deadline_.async_wait([self = shared_from_this()](std::error_code stopped) {
            if (!stopped) // this fails the next check
                self->consumer_->close(0, [](const failure&) {});
        });
        check();
    }

  private:
    void check() {
        const spec::queue::declare method{.queue = consumer_->queue_name(), .passive = true};
        consumer_->request(
            proto::encode_method(method), 0,
            [self = shared_from_this()](const failure& fault, const proto::event::reply* reply) {
                self->on_answer(fault, reply);
            });
    }

    void on_answer(const failure& fault, const proto::event::reply* reply) {
        spec::queue::declare_ok counts{};
        if (!fault) {
            wire::reader arguments{reply->arguments};
            wire::decode(arguments, counts);
        }
        if (fault || counts.consumer_count == 0) {
            deadline_.cancel();
            return done_(fault);
        }
        pause_.expires_after(commit_check_pause);
        pause_.async_wait([self = shared_from_this()](std::error_code) { self->check(); });
    }

    std::shared_ptr<consumer_core> consumer_;
    close_callback done_;
    asio::steady_timer deadline_;
    asio::steady_timer pause_;
};

} // namespace

bool needs_commit_wait(const consumer_core& consumer) {
    const channel_core& channel = *consumer.channel();
    return consumer.has_ended() && !consumer.is_certainly_stream() &&
           channel.owner().machine().may_hold_back_settlements(channel.id());
}

void wait_for_commit(std::shared_ptr<consumer_core> consumer, close_callback done) {
    std::make_shared<commit_wait>(std::move(consumer), std::move(done))->start();
}

} // namespace taskwire::detail
