#pragma once

#include <string>
#include <vector>

#include <simulation/rules.hpp>
#include <simulation/tasks.hpp>
#include <taskwire/detail/consuming/consumer_ending.hpp>
#include <taskwire/detail/recovery/restoration_actions.hpp>
#include <taskwire/proto/event.hpp>

namespace taskwire::simulation {

class client;
struct meant_ack;
struct scenario;

/// Consumes tasks, works on each for a while and settles it late: one by one or together, sometimes
/// handing it back, and on purpose also deliveries of channels that are long gone. It may also
/// close its consumer at any time, as `plan_ending` says.
class worker {
  public:
    worker(client& owner, const scenario& options, dice& roll, task_book& book,
           std::string_view queue);

    time_point due() const;
    void step(time_point now);
    proto::channel_id channel() const { return channel_; }
    detail::member_id id() const { return id_; }
    const std::string& queue() const { return queue_; }

    // the restoration's actions
    void start(proto::channel_id channel, time_point now);
    void on_refused(time_point now);
    void on_ended(const taskwire::failure& fault, time_point now);

    // the connection's events
    void consume(time_point now);
    void on_consuming(std::string_view tag);
    void on_cancelled(time_point now);
    void on_revoked(time_point now);
    void on_delivery(const proto::event::delivery& delivery, time_point now);
    void on_channel_closed(time_point now);
    void on_connection_lost();
    void judge(rule_coverage& rules, time_point now) const;

  private:
    enum class state : std::uint8_t { idle, starting, consuming, resubscribing };

    struct job {
        proto::channel_id channel;
        std::uint64_t tag = 0;
        std::uint64_t number = 0;   ///< of the delivery, the broker's
        std::uint64_t consumer = 0; ///< its first delivery tag
        std::uint32_t task = 0;
        time_point ready_at;
        bool worked = false;
        bool settled = false;
        bool revoked = false; ///< with its consumer, by the broker
    };

    /// True if the job can still be settled.
    bool owns(const job& each) const { return each.channel == channel_ && !each.revoked; }
    void open();
    void close(time_point now);
    void close_channel(time_point now);
    detail::consumer_ending ending() const;
    void work(job& each);
    void acknowledge_stale(const job& each);
    void settle_worked(time_point now);
    void settle_one(job& each, time_point now);
    void judge_ack_delay(rule_coverage& rules, time_point now) const;
    void settle_front();
    void provoke(std::uint64_t tag);
    template <class Method>
    void send(const Method& method, std::uint64_t deliveries, std::uint64_t count);
    void note_settlement(std::error_code fault, const meant_ack& meant);

    client* owner_;
    const scenario* options_;
    dice* roll_;
    task_book* book_;
    std::string queue_;
    detail::member_id id_ = 0; ///< of its consumer; 0 while it has none
    bool has_begun_ = false;
    proto::channel_id channel_;
    state state_ = state::idle;
    std::string tag_;
    std::uint64_t last_tag_ = 0;
    std::uint64_t first_tag_ = 0; ///< of the present consumer
    std::uint64_t last_revoked_ = 0;
    time_point open_at_;
    time_point close_at_ = never;
    time_point settle_at_ = never;
    std::vector<job> jobs_;
};

} // namespace taskwire::simulation
