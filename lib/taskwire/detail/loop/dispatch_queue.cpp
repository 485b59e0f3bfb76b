#include <taskwire/detail/loop/dispatch_queue.hpp>

#if !defined(_WIN32)
#include <fcntl.h>
#include <unistd.h>
#endif

#include <algorithm>
#include <cerrno>
#include <system_error>

#include <taskwire/detail/async/completion_queue.hpp>

namespace taskwire::detail {
namespace {

#if defined(_WIN32) // event loops on Windows watch no descriptors

void open_pipe(std::array<int, 2>& /*ends*/) {}
void close_pipe(const std::array<int, 2>& /*ends*/) {}
void fill_pipe(const std::array<int, 2>& /*ends*/) {}
void empty_pipe(const std::array<int, 2>& /*ends*/) {}

#else

void open_pipe(std::array<int, 2>& ends) {
    if (::pipe(ends.data()) != 0)
        throw std::system_error{errno, std::generic_category(), "cannot create the client's pipe"};
    for (const int end : ends) {
        ::fcntl(end, F_SETFD, FD_CLOEXEC);
        ::fcntl(end, F_SETFL, O_NONBLOCK);
    }
}

void close_pipe(const std::array<int, 2>& ends) {
    for (const int end : ends)
        ::close(end);
}

void fill_pipe(const std::array<int, 2>& ends) {
    [[maybe_unused]] const auto size = ::write(ends[1], "", 1); // a full pipe is readable too
}

void empty_pipe(const std::array<int, 2>& ends) {
    std::array<char, 16> bytes{};
    [[maybe_unused]] const auto size = ::read(ends[0], bytes.data(), bytes.size());
}

#endif

} // namespace

dispatch_queue::dispatch_queue(std::function<void()> on_wake) : on_wake_(std::move(on_wake)) {
    open_pipe(pipe_);
}

dispatch_queue::~dispatch_queue() {
    close_pipe(pipe_);
}

bool dispatch_queue::add(entry added) {
    const std::lock_guard locked{mutex_};
    if (is_closed_)
        return false;
    jobs_.push_back(std::move(added));
    if (jobs_.back().is_notification && ++notification_count_ > notification_count_max) {
        jobs_.erase(std::ranges::find_if(jobs_, &entry::is_notification));
        --notification_count_;
    }
    return true;
}

bool dispatch_queue::is_due() {
    const std::lock_guard locked{mutex_};
    return !jobs_.empty() && state_ != loop_state::running;
}

void dispatch_queue::wake() {
    {
        const std::lock_guard locked{mutex_};
        if (jobs_.empty() || state_ != loop_state::asleep)
            return;
        state_ = loop_state::woken;
    }
    woken_.notify_one();
    fill_pipe(pipe_);
    const std::lock_guard locked{wake_mutex_};
    if (on_wake_)
        on_wake_();
}

bool dispatch_queue::wait(time_point deadline, const std::stop_token& token) {
    constexpr std::chrono::hours step_max{1}; // some libraries overflow with a distant deadline
    const std::stop_callback on_stop{token, [this] {
                                         const std::lock_guard locked{mutex_};
                                         woken_.notify_all();
                                     }};
    std::unique_lock locked{mutex_};
    while (!is_closed_ && now() < deadline && !token.stop_requested()) {
        if (!jobs_.empty())
            return true;
        woken_.wait_until(locked, std::min(deadline, now() + step_max));
    }
    return false;
}

bool dispatch_queue::is_running() {
    const std::lock_guard locked{mutex_};
    return state_ == loop_state::running;
}

dispatch_queue::loop_state dispatch_queue::exchange_state(loop_state next) {
    const std::lock_guard locked{mutex_};
    return std::exchange(state_, next);
}

callback<> dispatch_queue::next_job() {
    const std::lock_guard locked{mutex_};
    if (jobs_.empty())
        return {};
    auto job = std::move(jobs_.front().job);
    if (jobs_.front().is_notification)
        --notification_count_;
    jobs_.pop_front();
    return job;
}

void dispatch_queue::run(std::size_t count_max, std::chrono::milliseconds time_max) {
    const bool is_nested = exchange_state(loop_state::running) == loop_state::running;
    empty_pipe(pipe_);
    if (is_nested)
        return;
    struct run_scope {
        dispatch_queue& queue;
        ~run_scope() { queue.exchange_state(loop_state::asleep); }
    } const scope{*this};
    const auto deadline = deadline_after(time_max);
    std::size_t count = 0;
    while (auto job = next_job()) {
        job.call_in_place();
        if (++count >= count_max || now() >= deadline)
            return;
    }
}

/// Everything is destroyed outside the locks, because a destructor may post.
void dispatch_queue::close() {
    std::function<void()> on_wake;
    object_list objects;
    std::deque<entry> jobs;
    const std::scoped_lock locked{wake_mutex_, mutex_};
    is_closed_ = true;
    on_wake.swap(on_wake_);
    objects.swap(objects_);
    jobs.swap(jobs_);
    woken_.notify_one();
}

} // namespace taskwire::detail
