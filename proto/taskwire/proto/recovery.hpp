#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include <taskwire/enum_name.hpp>
#include <taskwire/proto/event.hpp>
#include <taskwire/proto/refusal.hpp>
#include <taskwire/types.hpp>

namespace taskwire::proto {

/// When a client connects again, and for how long it tries.
struct recovery_options {
    std::size_t endpoint_count = 1; ///< tried in turn; 0 counts as 1
    /// Try them in a random order that is drawn once, so that many clients do not all begin with
    /// the first one. If false, in the order given.
    bool shuffle_endpoints = false;

    /// How long to try after a loss, or after the start. nullopt: for ever. Zero: not at all after
    /// a loss, and each endpoint once at the start. A round of endpoints that has begun is
    /// finished, and the last round begins when the time is over. Time with an open connection does
    /// not count.
    std::optional<std::chrono::milliseconds> reconnect_for;
    /// How long to try after the start, when a wrong address is likelier than an outage. nullopt:
    /// `reconnect_for`.
    std::optional<std::chrono::milliseconds> start_for;

    /// The pause after the n-th round of failures is drawn between 0 and
    /// min(pause_max, pause_first * 2^(n-1)): full jitter. By default, a broker that is back is
    /// found within five seconds, well before the timeouts of calls and closes.
    std::chrono::milliseconds pause_first{1'000};
    std::chrono::milliseconds pause_max{4'000};

    /// A connection lost earlier than this after it was established counts as a failed attempt, so
    /// that there are pauses when a broker accepts and drops us at once. So does one that is lost
    /// before all was restored, however long that took.
    std::chrono::milliseconds stable_after{5'000};

    /// How long to retry what a broker may refuse only for a while: a login (403, 530) after a
    /// successful one, a connection above a limit, queues that the lost connection still holds or
    /// whose node is down. A refusal after that is final. Zero: every refusal is.
    std::chrono::milliseconds retry_refused_for{180'000};

    /// Retry also after errors that are expected to last; see `is_fatal`.
    bool retry_fatal = false;

    /// Retry a binding whose exchange is missing for as long as the client lives. It is reported as
    /// a failure after `retry_refused_for` in any case. If false, only a reconnect tries it again.
    bool retry_missing_bindings = true;
};

/// The state of `recovery`.
enum class recovery_state {
    idle,
    connecting,  ///< resolve, connect, TLS and login are under way
    waiting,     ///< pause between rounds
    replaying,   ///< open; topology and channels are being restored
    established, ///< nothing to do until the connection is lost
    incomplete,  ///< established, except for what the broker refuses for now
    completing,  ///< the same, while that is tried again
    ended,
};
std::string_view name_of(taskwire::detail::name_tag, recovery_state value);

/// The events that `recovery` takes.
namespace recovery_event {

struct start {};

/// An attempt ended before `opened`. As in `lost`, a reason without a code means that we ended it.
struct connect_failed {
    close_reason why;
    bool fatal = false; ///< trying again is useless: TLS verification failed
};
struct opened {};
/// The replay has ended; `is_complete` when nothing is left to be tried again.
struct replayed {
    bool is_complete = true;
};
/// An open connection ended. A reason without a code means that we closed it, and ends recovery.
struct lost {
    close_reason why;
    /// The broker closed it for a request of the replay that will not be sent again. So this was no
    /// failed attempt: the next one comes at once, and no pause grows.
    bool cause_is_left_out = false;
};
struct timer {};
/// Do not wait until the pause is over: somebody knows that the broker is back.
struct retry_now {};
struct stop {};
/// Something that was restored has been deleted on the open connection: replay what is missing.
struct repair {};

} // namespace recovery_event

using any_recovery_event =
    std::variant<recovery_event::start, recovery_event::connect_failed, recovery_event::opened,
                 recovery_event::replayed, recovery_event::lost, recovery_event::timer,
                 recovery_event::retry_now, recovery_event::stop, recovery_event::repair>;

/// The actions that `recovery` returns.
namespace recovery_action {

/// The event changes nothing.
struct nothing {
    friend bool operator==(nothing, nothing) = default;
};
/// Resolve, connect and log in; answer with `opened` or `connect_failed`.
struct connect {
    std::size_t endpoint = 0; ///< index into the caller's list
    friend bool operator==(connect, connect) = default;
};
/// Answer with `timer`, not before `until`.
struct wait {
    time_point until;
    friend bool operator==(wait, wait) = default;
};
/// Restore topology and channels; answer with `replayed` or `lost`.
struct replay {
    bool only_refused = false; ///< only what the broker has refused for a while
    bool is_last = false;      ///< what it refuses now is not tried again
    /// The broker closed the last connection because of one of our requests: send them one at a
    /// time, to learn which.
    bool one_by_one = false;
    friend bool operator==(replay, replay) = default;
};
/// The connection is restored.
struct done {
    time_point retry_at = never; ///< if set, something is still refused: answer with `timer`
    friend bool operator==(done, done) = default;
};
/// The last action. A reason without a code: it was asked to stop.
struct give_up {
    close_reason reason;
};

} // namespace recovery_action

using any_recovery_action =
    std::variant<recovery_action::nothing, recovery_action::connect, recovery_action::wait,
                 recovery_action::replay, recovery_action::done, recovery_action::give_up>;

namespace detail {

template <class Event, std::size_t Index = 0>
constexpr std::size_t recovery_event_index() {
    if constexpr (std::is_same_v<Event, std::variant_alternative_t<Index, any_recovery_event>>)
        return Index;
    else
        return recovery_event_index<Event, Index + 1>();
}

struct recovery_rule {
    recovery_state state;
    std::size_t event;
};

template <class Event>
constexpr recovery_rule allow(recovery_state state) {
    return {state, recovery_event_index<Event>()};
}

/// The legal events, by state.
inline constexpr std::array recovery_rules{
    allow<recovery_event::start>(recovery_state::idle),
    allow<recovery_event::stop>(recovery_state::idle),
    allow<recovery_event::connect_failed>(recovery_state::connecting),
    allow<recovery_event::opened>(recovery_state::connecting),
    allow<recovery_event::stop>(recovery_state::connecting),
    allow<recovery_event::timer>(recovery_state::waiting),
    allow<recovery_event::retry_now>(recovery_state::waiting),
    allow<recovery_event::stop>(recovery_state::waiting),
    allow<recovery_event::replayed>(recovery_state::replaying),
    allow<recovery_event::lost>(recovery_state::replaying),
    allow<recovery_event::stop>(recovery_state::replaying),
    allow<recovery_event::lost>(recovery_state::established),
    allow<recovery_event::stop>(recovery_state::established),
    allow<recovery_event::repair>(recovery_state::established),
    allow<recovery_event::lost>(recovery_state::incomplete),
    allow<recovery_event::timer>(recovery_state::incomplete),
    allow<recovery_event::retry_now>(recovery_state::incomplete),
    allow<recovery_event::stop>(recovery_state::incomplete),
    allow<recovery_event::repair>(recovery_state::incomplete),
    allow<recovery_event::replayed>(recovery_state::completing),
    allow<recovery_event::lost>(recovery_state::completing),
    allow<recovery_event::stop>(recovery_state::completing),
};

} // namespace detail

/// May the event of that index in `any_recovery_event` happen in `state`?
constexpr bool is_legal(recovery_state state, std::size_t event) {
    for (const auto& rule : detail::recovery_rules)
        if (rule.state == state && rule.event == event)
            return true;
    return false;
}

/// The machine that decides when to connect where, after a loss and at the start: one event in, one
/// action out.
///
/// Endpoints are tried in turn, beginning behind the last one used; a round tries each once. The
/// first round after a loss begins at once, every further one after a pause. It has no socket and
/// no clock; its pauses are drawn from a generator that the caller seeds.
/// *Errors*: an event that is not legal in the present state (see `is_legal`) changes nothing and
/// yields `nothing`. `give_up` comes once, and nothing but `nothing` after it.
class recovery {
  public:
    recovery(const recovery_options& options, std::uint64_t seed);

    any_recovery_action next(const any_recovery_event& event, time_point now);

    recovery_state state() const { return state_; }
    /// The connection can be used; what the broker refuses for now may be missing.
    bool is_established() const {
        return state_ == recovery_state::established || state_ == recovery_state::incomplete ||
               state_ == recovery_state::completing;
    }
    /// Rounds that failed since the connection was last stable.
    std::uint32_t failed_rounds() const { return failed_rounds_; }

  private:
    any_recovery_action handle(const recovery_event::start& event, time_point now);
    any_recovery_action handle(const recovery_event::connect_failed& event, time_point now);
    any_recovery_action handle(const recovery_event::opened& event, time_point now);
    any_recovery_action handle(const recovery_event::replayed& event, time_point now);
    any_recovery_action handle(const recovery_event::lost& event, time_point now);
    any_recovery_action handle(const recovery_event::timer& event, time_point now);
    any_recovery_action handle(const recovery_event::retry_now& event, time_point now);
    any_recovery_action handle(const recovery_event::stop& event, time_point now);
    any_recovery_action handle(const recovery_event::repair& event, time_point now);

    void begin_outage(time_point now);
    bool is_final(const recovery_event::connect_failed& event, time_point now);
    any_recovery_action connect();
    any_recovery_action attempt_failed(const close_reason& why, time_point now);
    any_recovery_action give_up(const close_reason& why);
    std::chrono::milliseconds draw_pause(std::uint32_t round);
    std::uint64_t draw();

    recovery_options options_;
    recovery_state state_ = recovery_state::idle;
    std::vector<std::size_t> order_; ///< of the endpoints
    std::size_t next_ = 0;           ///< index into `order_`
    std::size_t tried_in_round_ = 0; ///< endpoints
    std::uint32_t failed_rounds_ = 0;
    bool has_logged_in_ = false;
    bool one_by_one_ = false;
    time_point established_at_;
    time_point wait_until_;
    /// The end of `retry_refused_for`: for the login, or for what is still to be restored.
    time_point refused_until_ = never;
    std::uint32_t refused_rounds_ = 0; ///< of what is still to be restored
    time_point give_up_at_ = never;
    std::uint64_t generator_;
};

} // namespace taskwire::proto
