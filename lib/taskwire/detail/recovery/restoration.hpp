#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <taskwire/detail/recovery/consumer_states.hpp>
#include <taskwire/detail/recovery/former_queues.hpp>
#include <taskwire/detail/recovery/restoration_actions.hpp>
#include <taskwire/proto/recovery.hpp>
#include <taskwire/proto/topology.hpp>

namespace taskwire::proto {
class connection;
}

namespace taskwire::detail {

/// Decides how a client restores its topology, publishers and consumers after a lost connection. It
/// has no socket and no clock: after each event, execute what `poll` returns, and call
/// `on_deadline` at `deadline`.
///
/// `proto::recovery` decides when and where to connect. On the new connection, a *pass* restores
/// the topology one step at a time, and then the *members*: publishers first, then consumers. If
/// the broker refuses something temporarily, the pass skips it, and further passes try it again.
/// After the last of those, *rebinding* passes keep trying the bindings whose exchange is still
/// missing.
///
/// A consumer with `on_cancel::declare_again` *heals* its queue: if the queue is deleted, a further
/// pass on the same connection declares it again. The first pass on a new connection checks whether
/// such a queue exists before declaring it, so that a deletion during the outage is reported.
///
/// A request to a durable classic queue on a crashed node blocks its channel for 60 s: the queue is
/// *silent*. A slow broker looks the same, but there the queue may not exist yet, so a silent
/// declaration is never skipped. It is repeated with no-wait, which creates a missing queue but
/// does not contact an existing one. The pass ends without waiting for the consumers of silent
/// queues.
///
/// *Lifetimes*: the connection is borrowed from `on_opened` until `on_lost`. Answers on it must
/// come before `on_lost`, or not at all.
/// *Source*: RabbitMQ 4.3, rabbit_amqqueue.erl, with/4; rabbit_channel.erl, maybe_stat/2.
class restoration {
  public:
    /// A request without an answer after this time is silent.
    static constexpr std::chrono::milliseconds answer_time{2'000};

    restoration(const proto::recovery_options& options, std::chrono::milliseconds request_timeout,
                std::uint64_t seed);

    // the program
    void start(time_point now);
    void retry_now(time_point now) { advance(proto::recovery_event::retry_now{}, now); }
    void stop(close_reason reason, time_point now);
    member_id add_publisher();
    member_id add_consumer(std::string queue, bool heals_queue = false);

    // the members
    /// A member has lost its channel, but not the connection.
    void on_unbound(member_id id);
    /// A consumer that heals its queue was refused, and has lost its channel: the queue is gone.
    void on_queue_missing(member_id id, time_point now);
    /// A consumer that heals its queue has subscribed again. Another program may have recreated the
    /// queue meanwhile, so the queue may lack its bindings.
    void on_bindings_in_doubt(member_id id, time_point now);
    /// A consumer sends its first basic.consume.
    void on_begun(member_id id);
    /// The topology has noted a request on the member's own channel.
    void on_member_request(member_id id, proto::channel_id channel);
    void on_ended(member_id id, time_point now);

    // the connection
    void on_opened(const proto::connection& connection, bool needs_exchange_guards, time_point now);
    void on_connect_failed(const failure& fault, bool is_fatal, time_point now);
    void on_lost(close_reason reason, time_point now);
    void on_deadline(time_point now);

    // answers; the channel is `{}` if none could be opened
    void on_step_channel(proto::channel_id channel, const failure& fault, time_point now);
    void on_step_answer(proto::channel_id channel, failure fault, std::string_view reply_arguments,
                        time_point now);
    void on_probe(std::uint64_t number, proto::channel_id channel, const failure& fault,
                  time_point now);
    void on_publisher_channel(member_id id, proto::channel_id channel, const failure& fault,
                              time_point now);
    void on_consumer_channel(member_id id, proto::channel_id channel, const failure& fault,
                             time_point now);
    /// `was_no_stream` means that the broker refused only the stream offset, which the consumer's
    /// next attempt omits.
    void on_consumer_answer(member_id id, proto::channel_id channel, const failure& fault,
                            bool was_no_stream, time_point now);

    std::optional<restoration_action::any> poll();
    time_point deadline() const { return std::min({retry_at_, wait_end_, warn_at_}); }

    /// The owner records here what the program declares.
    proto::topology& topology() { return topology_; }
    const proto::topology& topology() const { return topology_; }
    const proto::recovery& recovery() const { return recovery_; }
    bool has_ended() const { return recovery_.state() == proto::recovery_state::ended; }
    /// Also true during the first pass.
    bool is_connected() const;
    /// The index of the endpoint of the present or last attempt.
    std::size_t endpoint() const { return endpoint_; }
    std::uint64_t loss_count() const { return loss_count_; }
    /// Has healing started a pass on the present connection?
    bool has_healed() const { return has_healed_; }
    /// Why the last attempt of the present outage has failed, if one has.
    const failure& last_fault() const { return last_fault_; }

  private:
    using consumer = consumer_states::consumer;
    using state = consumer_state;

    enum class phase : std::uint8_t {
        none, ///< between passes
        topology,
        members,
        repair, ///< declares again what the broker has deleted during this pass
    };
    /// What the pass waits for until `wait_end_`.
    enum class wait : std::uint8_t { none, declaration, former_queue, consumers, probe };
    /// Which connection has met a silent declaration.
    enum class silence : std::uint8_t { none, last_connection, this_connection };
    /// Who has to answer: the connection itself, or a queue on any node.
    enum class responder : std::uint8_t { connection, queue };

    struct publisher {
        bool is_new = true; ///< it has never started
    };
    /// Why a step declares a queue passively: to see whether one of the `former_queues` is gone, or
    /// whether the queue of a healing consumer still exists.
    enum class queue_check : std::uint8_t { none, former, healed };
    /// The step whose answer is due.
    struct step {
        proto::channel_id channel{};
        std::string no_wait_queue{}; ///< empty unless it is a queue.declare with no-wait
        queue_check check = queue_check::none;
    };

    // restoration.cpp: connections, passes and their reports
    void advance(const proto::any_recovery_event& event, time_point now);
    void follow(const proto::recovery_action::nothing&, time_point) {}
    void follow(const proto::recovery_action::connect& action, time_point now);
    void follow(const proto::recovery_action::wait& action, time_point now);
    void follow(const proto::recovery_action::replay& action, time_point now);
    void follow(const proto::recovery_action::done& action, time_point now);
    void follow(const proto::recovery_action::give_up& action, time_point now);
    void forget_connection();
    void end_pass(time_point now);
    void report_completion();
    bool leaves_connection(const failure& fault, responder asked);
    void set_wait(wait subject, time_point end = never);
    void release(proto::channel_id channel);
    void push(restoration_action::any action) { actions_.push_back(std::move(action)); }

    // restoration_topology.cpp
    void send_step(proto::channel_id channel, time_point now);
    void on_former_queue_answer(const step& check, const failure& fault, time_point now);
    void on_silent_declaration(time_point now);
    bool may_be_silent(const std::optional<spec::queue::declare>& queue) const;
    void warn_if_unguarded(bool has_failed);
    void report_topology();

    // restoration_healing.cpp
    void begin_healing(time_point now);
    void report_if_healing();
    void list_unchecked_queues();
    std::optional<std::string> take_unchecked_queue(const proto::encoded_method& next_step);
    void on_healed_queue_answer(const step& check, const failure& fault, time_point now);
    void repeat_doubtful_bindings();

    // restoration_members.cpp
    bool takes_members() const;
    bool is_restoring_members() const {
        return phase_ == phase::members || phase_ == phase::repair;
    }
    void restore_members(time_point now);
    void restore_orphans(time_point now);
    void start_due_consumers();
    void open_consumer(consumer& entry, state next);
    void end_pass_if_restored(time_point now);
    void on_restored_answer(consumer& entry, const failure& fault, bool was_no_stream,
                            time_point now);
    void on_overdue_answer(consumer& entry, const failure& fault, bool was_no_stream,
                           time_point now);
    void on_fatal_answer(consumer& entry, const failure& fault, time_point now);
    void put_off(consumer& entry, const close_reason& reason);
    void report_refusal(const consumer& entry, const close_reason& reason);
    void conclude(consumer& entry, const failure& fault, bool is_reported, time_point now);
    bool may_wait_for_silent_queue(time_point now) const;
    bool is_channel_blocked(const consumer& entry, time_point now) const;

    std::chrono::milliseconds retry_refused_for_;
    bool retries_missing_bindings_;
    std::chrono::milliseconds request_timeout_;
    proto::recovery recovery_;
    proto::topology topology_;
    std::deque<restoration_action::any> actions_;

    member_id last_member_ = 0;
    std::map<member_id, publisher> publishers_;
    std::set<member_id> awaited_publishers_; ///< this pass waits for them, even if they have ended
    consumer_states consumers_;
    std::map<member_id, proto::channel_id> request_channels_; ///< from each member's last request

    // the outage
    bool has_been_ready_ = false;
    std::size_t endpoint_ = 0;
    std::uint64_t loss_count_ = 0;
    time_point lost_at_{};
    time_point warn_at_ = never;  ///< when to warn that the present outage is long
    time_point retry_at_ = never; ///< the timer of `recovery_`
    failure last_fault_;
    unsigned interrupted_pass_count_ = 0;
    former_queues former_queues_;
    std::vector<client_event::recovered::failure> fatal_consumers_; ///< for the next `recovered`

    // the connection and its pass
    const proto::connection* connection_ = nullptr;
    silence silence_ = silence::none;
    bool is_cause_left_out_ = false; ///< the request that caused this loss will not be repeated
    proto::recovery_action::replay pass_;
    bool is_complete_ = false; ///< the last pass has put nothing off
    bool is_rebinding_ = false;
    bool has_healed_ = false;
    bool is_precaution_ = false; ///< the pass only repeats bindings that are in doubt
    phase phase_ = phase::none;
    step step_;
    wait wait_ = wait::none;
    time_point wait_end_ = never;
    std::uint64_t probe_count_ = 0;
    client_event::recovered report_;
    std::vector<std::string> rebound_;          ///< for the next `completed`
    std::vector<member_id> doubting_consumers_; ///< see `on_bindings_in_doubt`
    std::set<std::string> unchecked_queues_;    ///< of healing consumers, in the first pass
};

} // namespace taskwire::detail
