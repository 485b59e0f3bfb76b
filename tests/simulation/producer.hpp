#pragma once

#include <vector>

#include <simulation/tasks.hpp>
#include <taskwire/detail/recovery/restoration_actions.hpp>
#include <taskwire/proto/event.hpp>
#include <taskwire/proto/publish_window.hpp>
#include <taskwire/proto/ring.hpp>

namespace taskwire::simulation {

class client;
struct scenario;

/// Publishes every task until it is confirmed, under the same id each time, through the window
/// under test. It does what a publisher must, and judges the window's answers.
class producer {
  public:
    producer(client& owner, const scenario& options, dice& roll, task_book& book);

    time_point due() const;
    void step(time_point now);
    /// Without a connection the window's time may go on or stand still.
    time_point deadline() const { return window_.deadline(); }
    void on_deadline(time_point now);
    proto::channel_id channel() const { return channel_; }

    /// The channel is in confirm mode.
    void start(proto::channel_id channel, time_point now);
    /// The restoration has found no channel for it, so the application opens another publisher.
    void on_ended(time_point now);
    void on_connection_lost();
    void on_settled(const proto::event::settled& settled, time_point now);
    void on_returned(const proto::event::returned& returned);
    void send_waiting();
    void on_channel_closed(const proto::close_reason& why, time_point now);
    void judge() const;

  private:
    /// Why the broker rejects a message. Its text names an exchange, but not a property.
    enum class defect { none, exchange, property };
    /// A message in the window.
    struct flight {
        std::uint32_t task = 0; ///< 0: none
        std::uint64_t number = 0;
        std::uint64_t sequence = 0; ///< on the present channel; 0: not sent there
        std::uint32_t sent = 0;     ///< times
        bool immediate = false;
        defect flaw = defect::none;
        int dropped_confirms = 0; ///< by the rejection of a later message
        bool was_lost = false;    ///< it was in flight at a loss that was no rejection
        bool returned = false;    ///< on the present channel
        bool settled = false;
        std::uint32_t losses = 0; ///< after them it may be sent again only a few times
        duration open_before{};
        time_point added_at;
    };
    /// Why the window ends a message.
    enum class cause { answer, loss, time, wish };

    bool may_publish() const;
    void hand_over(time_point now);
    void leave_silent_channel(time_point now);
    std::uint64_t publish(const flight& message);
    static spec::basic::publish method_of(const flight& message);
    defect draw_defect(time_point now);
    void note_sent(flight& which, std::uint64_t sequence);
    void enter(proto::ticket which, flight added, std::uint64_t sequence);
    void cancel(time_point now);
    void take_outcomes(cause why, time_point now);
    void judge_outcome(const flight& ended, proto::outcome what, cause why, time_point now) const;
    void judge_loss(const flight& ended, proto::outcome what) const;
    void judge_rejection(const flight& ended, proto::outcome what) const;
    bool is_rejection() const;
    bool is_blamed(const flight& which) const;
    void confirm(std::uint32_t task);
    void try_later(std::uint32_t task, time_point now);
    duration open_for(time_point now) const;

    client* owner_;
    const scenario* options_;
    dice* roll_;
    task_book* book_;
    detail::member_id id_ = 0; ///< 0 until the publisher is opened
    proto::channel_id channel_;
    bool is_selected_ = false; ///< confirms are on: the window is open
    bool is_refused_ = false;  ///< the channel takes nothing more: channel_closed will follow
    time_point open_at_;
    time_point publish_at_;
    time_point cancel_at_ = never;
    proto::ring<std::uint32_t> tasks_; ///< to be handed to the window

    proto::publish_window window_;
    std::vector<flight> flights_; ///< by ticket
    std::uint64_t handed_over_ = 0;
    std::uint64_t last_sent_ = 0;     ///< number, on the present channel
    std::uint64_t last_sequence_ = 0; ///< likewise
    std::uint64_t first_bad_ = 0;     ///< likewise; the sequence of the first message with a defect
    bool has_answers_ = false;        ///< on the present channel
    proto::close_reason loss_;        ///< of the last channel
    bool connection_lost_ = false;    ///< with it
    duration open_before_{};          ///< how long earlier channels were open
    time_point selected_at_;
};

} // namespace taskwire::simulation
