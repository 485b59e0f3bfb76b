#include <commands/worker/services/pause_watch.hpp>

#include <common/cli/shell_word.hpp>
#include <common/cli/suggested_command.hpp>
#include <queues/broker/pause_marker.hpp>

#include <algorithm>
#include <format>
#include <functional>
#include <utility>

namespace taskwire::tools::worker {

namespace {

using scheduling::scheduler;

/// The minimum time between checks while the worker hears of pauses by roll call. It is long
/// because the broker logs an error for each check of a queue that is not paused.
constexpr std::chrono::seconds announced_interval{60};

scheduling::backoff make_read_backoff() {
    return {std::chrono::milliseconds{200}, std::chrono::seconds{5}};
}

} // namespace

pause_watch::pause_watch(const service_context& context, queue_supervisor& supervisor,
                         std::size_t queue)
    : service(context.executor),
      context_(context),
      supervisor_(supervisor),
      queue_(context.queues[queue]),
      checked_(context.executor) {}

std::chrono::milliseconds pause_watch::interval() const {
    const std::chrono::milliseconds chosen = context_.options.pause_check_interval;
    const auto usual = is_paused() ? std::min(chosen, pause_check_default) : chosen;
    return is_announced_ ? std::max<std::chrono::milliseconds>(usual, announced_interval) : usual;
}

void pause_watch::set_announced(bool is_announced) {
    // Wake run() only on a change, because waking cuts its backoff short.
    if (std::exchange(is_announced_, is_announced) != is_announced)
        wake();
}

/// Reads the pause marker again unless the last reading is fresh. The task waits for the result
/// only if the last reading is too old to trust, or if the worker is idle: an idle worker reads the
/// marker on its main connection, which takes only a moment.
void pause_watch::on_delivery() {
    if (is_forbidden_ || borrows_channel_ || is_fresh() || is_stopped())
        return;
    if (clock::now() >= expires_at() || context_.pool.may_use_main())
        context_.intake.call(&scheduler::await_pause_check, queue_.number);
    if (!std::exchange(is_wanted_, true))
        wake();
}

asio::awaitable<void> pause_watch::run() {
    scheduling::backoff backoff = make_read_backoff();
    // If channels are short, a first check shows whether one is left for reading the marker.
    is_wanted_ = is_wanted_ || context_.pool.is_short_of_channels();
    while (!is_stopped()) {
        // A channel cannot be borrowed while a task waits on it, so a worker that has to borrow one
        // polls instead of waiting for a delivery.
        const bool polls = is_paused() || borrows_channel_;
        if (!context_.outages.is_connected() || (!is_wanted_ && !polls) || is_checking_) {
            co_await sleep();
        } else if (!is_wanted_ && is_fresh()) {
            co_await sleep_until(refresh_at());
        } else {
            co_await check(true);
            if (is_wanted_)
                co_await sleep_for(backoff.next());
            else
                backoff.reset();
        }
    }
}

asio::awaitable<void> pause_watch::check(bool may_borrow_channel) {
    while (is_checking_)
        co_await checked_.wait();
    is_checking_ = true;
    const bool is_read = co_await read();
    borrows_channel_ =
        !is_read && context_.pool.control().lacks_channel() && may_borrow_channel && !is_paused();
    if (borrows_channel_) {
        // A channel becomes free only when its tasks have run, so let the held tasks start.
        if (queue_.pause_problem.empty())
            context_.intake.call(&scheduler::set_paused, queue_.number, false);
        const std::function<asio::awaitable<void>()> read_marker = [this] {
            return read_on_lent_channel();
        };
        co_await context_.intake.lend_channel(read_marker);
    } else if (!is_read) {
        on_unreadable();
    }
    is_checking_ = false;
    checked_.now();
    wake();
}

/// Tries to read the pause marker until a read succeeds. The worker takes no tasks meanwhile.
asio::awaitable<void> pause_watch::read_on_lent_channel() {
    for (scheduling::backoff backoff = make_read_backoff(); !is_stopped();) {
        if (co_await read())
            break;
        on_unreadable();
        co_await sleep_for(backoff.next());
    }
}

/// Reads the marker, and passes the answer to the scheduler. Returns false if the marker could not
/// be read.
asio::awaitable<bool> pause_watch::read() {
    // NOLINTNEXTLINE(clang-analyzer-deadcode.DeadStores): it is read behind the catch
    bool has_marker = is_paused();
    try {
        const side_channel channel = co_await context_.pool.open_side_channel();
        has_marker = co_await read_pause(channel, queue_.name);
        is_forbidden_ = false;
    } catch (const error& fault) {
        obstacle_ = advise(fault, queue_.context).problem;
        context_.log.detail(
            std::format("cannot check whether '{}' is paused: {}", queue_.name, obstacle_));
        is_forbidden_ = fault.code() == reply_code::access_refused;
        if (!is_forbidden_)
            co_return false;
    }
    read_at_ = clock::now();
    if (has_marker && !is_paused()) {
        context_.intake.call(&scheduler::await_pause_check, queue_.number);
        // The traits decide which consumers may be cancelled, so read them before the pause starts.
        co_await supervisor_.complete_traits(queue_.number);
        context_.log.info(std::format("queue '{}' is paused; to resume it: {}", queue_.name,
                                      suggested_command("resume", shell_operands({queue_.name}))));
        supervisor_.warn_of_unknown_traits(queue_.number);
    } else if (!has_marker && is_paused()) {
        if (context_.pool.is_short_of_channels())
            co_await context_.pool.await_closed_channels();
        context_.log.info(std::format("queue '{}' has been resumed", queue_.name));
    } else if (!has_marker && !queue_.pause_problem.empty()) {
        context_.log.info(std::format("queue '{}' is not paused", queue_.name));
    }
    is_wanted_ = has_failed_ = false;
    queue_.pause_problem.clear();
    context_.intake.call(&scheduler::set_paused, queue_.number, has_marker);
    co_return true;
}

/// Makes the queue's tasks wait for a successful check. Warns only at the second failure in a row,
/// because a single failure is usually a lost connection.
void pause_watch::on_unreadable() {
    context_.intake.call(&scheduler::await_pause_check, queue_.number);
    const bool is_repeated = std::exchange(has_failed_, true);
    is_wanted_ = true;
    if (!is_repeated || is_stopped() || !queue_.pause_problem.empty())
        return;
    queue_.pause_problem = std::format("cannot check whether queue '{}' is paused", queue_.name);
    context_.log.warning(
        std::format("{}, so its tasks wait: {}; trying again", queue_.pause_problem, obstacle_));
}

} // namespace taskwire::tools::worker
