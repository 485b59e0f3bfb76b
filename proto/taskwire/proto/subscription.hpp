#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include <taskwire/enum_name.hpp>
#include <taskwire/proto/growing_pause.hpp>
#include <taskwire/proto/refusal.hpp>

namespace taskwire::proto {

/// Why the broker has ended a consumer, or does not let it begin.
enum class interruption : std::uint8_t {
    cancelled, ///< its queue was deleted or has lost its node; RabbitMQ 4.3: or it was late
    late,      ///< an acknowledgement was, and the channel is closed
    away,      ///< nobody answers for its queue
    gone,      ///< its queue, or its right to it: to ask again is of no use
};
std::string_view name_of(taskwire::detail::name_tag, interruption value);

interruption interruption_of(const close_reason& why);

/// Which interruptions a consumer outlives, and how long it waits after them.
struct subscription_rules {
    bool outlives_cancel = false;
    bool outlives_late = false;
    std::chrono::milliseconds away_time_max{0};
    std::chrono::milliseconds pause_first{100};
    std::chrono::milliseconds pause_max{30'000};
    std::chrono::milliseconds away_pause_max = pause_max;
};

/// The life of a consumer over all its basic.consume and basic.cancel: what its owner wants, what
/// the broker knows, and which step brings the two together. It has no I/O and no clock.
///
///     idle ──▶ starting ──▶ consuming ──▶ cancelling ──▶ idle
///     any ── interrupted ──▶ waiting ── the pause is over ──▶ idle
///
/// *Thread safety*: none.
class subscription {
  public:
    enum class aim : std::uint8_t { consume, rest, end };
    enum class state : std::uint8_t { idle, starting, consuming, cancelling, waiting };
    enum class step : std::uint8_t { none, consume, cancel };

    explicit subscription(const subscription_rules& rules = {})
        : rules_(rules), pause_(rules.pause_first, rules.pause_max) {}

    // do
    /// `end` is final.
    void want(aim next) { aim_ = aim_ == aim::end ? aim_ : next; }

    // in
    void become(state next);
    /// Pauses grow until a delivery comes, or the subscription outlasts the longest pause: a queue
    /// without a leader may cancel over and over.
    void shorten_pause() { pause_.reset(); }
    /// Returns the pause after which it goes on; nothing if it ends.
    std::optional<std::chrono::milliseconds> interrupted(interruption why,
                                                         std::chrono::steady_clock::time_point now);

    // out
    step next() const;

    // ask
    bool wants(aim which) const { return aim_ == which; }
    bool is(state which) const { return state_ == which; }
    /// No delivery is on its way.
    bool is_at_rest() const { return is(state::idle) || is(state::waiting); }
    bool is_as_wanted() const { return wants(aim::consume) ? is(state::consuming) : is_at_rest(); }

  private:
    bool outlives(interruption why, std::chrono::steady_clock::time_point now);

    subscription_rules rules_;
    growing_pause pause_;
    std::optional<std::chrono::steady_clock::time_point> away_since_;
    std::chrono::steady_clock::time_point pause_end_{}; ///< of the last pause
    aim aim_ = aim::consume;
    state state_ = state::idle;
};

std::string_view name_of(taskwire::detail::name_tag, subscription::aim value);
std::string_view name_of(taskwire::detail::name_tag, subscription::state value);
std::string_view name_of(taskwire::detail::name_tag, subscription::step value);

} // namespace taskwire::proto
