#include <worker/connections.hpp>

#include <broker/advice.hpp>
#include <broker/errors.hpp>
#include <io/wake_up.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::worker {

namespace {

constexpr std::chrono::milliseconds channel_count_lag{200};
/// Requests that were sent before the services had closed their channels can fail for this long.
constexpr std::chrono::seconds release_time_max{2};
/// After a failure. The broker logs each connection that it refuses.
constexpr std::chrono::seconds control_pause{30};
/// What the refusal of a service's request has besides the work queue's name and the vhost.
constexpr std::size_t refusal_size_max = 140;

} // namespace

connections::connections(const strand& executor, const connect_options& control,
                         const worker_options& options, const scheduling::scheduler& tasks,
                         reporter& log)
    : strand_(executor),
      tasks_(tasks),
      log_(log),
      control_(executor, control),
      may_overflow_(std::ranges::any_of(options.queues, [&control](const queue_choice& each) {
          return refusal_may_overflow(each.name, control, refusal_size_max);
      })) {
    control_.on_connection_limit([this] { return lend_main(); });
    control_.on_channel_limit([this] {
        release_channels();
        return await_closed_channels();
    });
}

/// Workers that use up a limit on connections would otherwise wait for each other for ever. It
/// first gives the others time to close their idle control connections.
client connections::lend_main() {
    const auto now = clock::now();
    if (std::exchange(last_refusal_, now) + control_pause < now)
        first_refusal_ = now;
    if (now < first_refusal_ + control_idle_time || !tasks_.awaits_any_confirm())
        return {};
    log_.warning_once(
        "the broker refuses a second connection, so the worker publishes on its first; "
        "a memory or disk alarm will now hold up all of its tasks");
    return main_;
}

bool connections::may_use_main() const {
    return !is_short_of_channels() && !may_overflow_ && !tasks_.has_tasks_in_progress();
}

asio::awaitable<side_channel> connections::open_side_channel(request_risk risk) {
    if (!is_short_of_channels()) {
        try {
            side_channel own =
                co_await open_own_channel(may_overflow_ ? request_risk::always : risk);
            co_return own;
        } catch (const error& fault) {
            if (!make_room(fault))
                throw;
        }
        co_await await_closed_channels();
    }
    co_return side_channel(control_);
}

asio::awaitable<side_channel> connections::open_own_channel(request_risk risk) {
    const auto may_fall_back = [this, risk] {
        return risk == request_risk::none ||
               (risk == request_risk::without_leader && tasks_.is_idle());
    };
    const bool avoids_control = control_.is_blocked() || clock::now() < control_avoided_until_ ||
                                (risk == request_risk::none && may_use_main());
    if (!avoids_control || !may_fall_back()) {
        try {
            const std::shared_ptr<const void> user = control_.user_token();
            const channel own = co_await control_.open_channel();
            co_return side_channel(control_, own, user);
        } catch (const error& fault) {
            if (is_channel_limit(fault))
                throw;
            if (fault.code() == reply_code::not_allowed) // a limit on connections
                control_avoided_until_ = clock::now() + control_pause;
            else if (risk != request_risk::none)
                throw;
            if (!may_fall_back())
                throw;
        }
    }
    const channel own = co_await main_.open_channel();
    co_return side_channel(control_, own);
}

void connections::on_channel_shortage(std::function<void()> release) {
    releases_.push_back(std::move(release));
}

bool connections::make_room(const error& fault) {
    if (!is_channel_limit(fault) && fault.code() != errc::channels_exhausted)
        return false;
    return clock::now() < release_channels() + release_time_max;
}

/// Returns when that was first done.
connections::clock::time_point connections::release_channels() {
    const clock::time_point since = short_since_.value_or(clock::now());
    short_since_ = since;
    for (const auto& each : std::exchange(releases_, {}))
        each();
    return since;
}

asio::awaitable<void> connections::await_closed_channels() const {
    wake_up timer(strand_);
    co_await timer.wait_for(channel_count_lag);
}

} // namespace taskwire::tools::worker
