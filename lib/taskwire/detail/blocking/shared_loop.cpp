#include <taskwire/detail/blocking/shared_loop.hpp>

#include <algorithm>
#include <array>

#include <taskwire/detail/async/process.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {
namespace {

/// After a direct read in vain, only the reactor is used for so long.
constexpr std::chrono::milliseconds direct_read_pause{250};

} // namespace

/// A queue of handlers for whoever holds the lock. Its sockets and timers belong to the reactor.
class shared_loop::executor {
  public:
    explicit executor(shared_loop& of) noexcept : loop_(&of) {}

    template <class Function>
    void execute(Function function) const {
        loop_->push(std::move(function));
    }
    asio::execution_context& query(asio::execution::context_t) const noexcept { return loop_->io_; }
    static constexpr auto query(asio::execution::blocking_t) noexcept {
        return asio::execution::blocking_t::never;
    }
    bool operator==(const executor&) const noexcept = default;

  private:
    shared_loop* loop_;
};

thread_local const shared_loop::presence* shared_loop::presence::innermost_ = nullptr;

shared_loop::presence::presence(const shared_loop& in) : loop_(&in), outer_(innermost_) {
    innermost_ = this;
}

shared_loop::presence::~presence() {
    innermost_ = outer_;
}

bool shared_loop::presence::is_in(const shared_loop& loop) {
    const auto* each = innermost_;
    while (each != nullptr && each->loop_ != &loop)
        each = each->outer_;
    return each != nullptr;
}

shared_loop::shared_loop(std::chrono::milliseconds linger)
    : linger_(linger), timer_(get_executor()) {
    to_ring_.reserve(1);
    const signals_blocked meanwhile;
    thread_ = std::thread{[this] { deputise(); }};
}

void shared_loop::end_deputy() {
    if (!thread_.joinable())
        return;
    const own_handler_cache cache;
    lock();
    end_wait(deputy_);
    unlock();
    thread_.join();
}

void shared_loop::shut_down() {
    if (!work_.owns_work())
        return;
    end_deputy();
    const own_handler_cache cache;
    work_.reset();
    // Handlers own sockets, which need the reactor's services; destroying one may queue another.
    lock();
    io_.shutdown();
    errands_ = {};
    while (!due_.empty())
        due_.pop_front();
    unlock();
}

asio::any_io_executor shared_loop::get_executor() {
    return executor{*this};
}

std::shared_ptr<completion_queue> shared_loop::make_queue() {
    auto queue = completion_queue::on(get_executor());
    queue->leave_errands_in(errands_);
    return queue;
}

void shared_loop::lock() {
    mutex_.lock();
    holder_.store(std::this_thread::get_id(), std::memory_order_relaxed);
}

void shared_loop::unlock() {
    std::array<waiter*, 64> later; // any more are rung under the lock
    std::size_t count = 0;
    for (auto* each : to_ring_)
        if (count < later.size())
            later[count++] = each;
        else
            each->bell.notify_one();
    to_ring_.clear();
    holder_.store({}, std::memory_order_relaxed);
    mutex_.unlock();
    for (std::size_t i = 0; i < count; ++i)
        later[i]->bell.notify_one();
}

/// Of callers that were woken together, the last one writes for all.
void shared_loop::leave(bool may_linger) {
    was_visited_ = true;
    if (!is_watched_)
        wake(deputy_);
    if (!may_linger || !may_linger_ || !is_watched_)
        is_urgent_ = true;
    if (is_urgent_ && waking_ == 0)
        run_due();
    pass_lead_on();
    unlock();
}

void shared_loop::push(callback<>&& handler) {
    std::unique_lock held{mutex_, std::defer_lock};
    if (!is_inside()) {
        held.lock();
        if (!io_.get_executor().running_in_this_thread())
            interrupt_leader();
    }
    due_.extend() = std::move(handler);
}

/// A handler's exception has nothing to do with the call in which it happens to run.
template <class Function>
void shared_loop::guarded(Function function) {
    try {
        function();
    } catch (...) {
        thrown_ = std::current_exception();
    }
}

void shared_loop::run_due() {
    while (!due_.empty() || errands_.turn)
        guarded([this] {
            if (due_.empty())
                std::exchange(errands_.turn, nullptr)->on_turn();
            else
                due_.pop_front().call_in_place();
        });
    if (leader_ != nullptr)
        hand_read_to_reactor();
    is_urgent_ = false;
}

void shared_loop::hand_read_to_reactor() {
    if (const auto from = std::exchange(errands_.read, nullptr))
        guarded([&] { from->read_in_reactor(); });
}

/// Leads by a blocking read, or returns false. Timers and unfinished writes wait meanwhile, so this
/// is for answers that come quickly, and takes turns with the reactor.
bool shared_loop::read_directly(waiter& who) {
    const auto instant = coarse_now();
    const bool is_reactor_due =
        instant > reactor_seen_ + stream::loan_max || instant > armed_for_ - 2 * stream::loan_max;
    if (!errands_.read || is_reactor_due || instant < read_in_vain_ + direct_read_pause ||
        errands_.read->pending_.write || errands_.read->machine_.has_delayed_acks() ||
        !errands_.read->stream_.lend())
        return false;
    const auto from = std::exchange(errands_.read, nullptr);
    leader_ = &who;
    unlock();
    std::error_code fault;
    const auto size = from->stream_.read_lent(from->room_, fault);
    lock();
    leader_ = nullptr;
    from->stream_.take_back();
    guarded([&] {
        if (size != 0 || fault)
            return from->on_read(fault, size);
        read_in_vain_ = instant;
        from->read_in_reactor();
    });
    run_due();
    return true;
}

/// Takes one event from the reactor, and runs its handlers. False if there was none.
bool shared_loop::lead(waiter& who, bool may_block) {
    hand_read_to_reactor();
    leader_ = &who;
    unlock();
    std::size_t events = 0;
    try {
        events = may_block ? io_.run_one() : io_.poll_one();
        lock();
    } catch (...) {
        lock();
        thrown_ = std::current_exception();
    }
    leader_ = nullptr;
    reactor_seen_ = coarse_now();
    run_due();
    return events != 0;
}

/// A caller that is waking will lead, or come here itself.
void shared_loop::pass_lead_on() {
    if (sleeping_ != 0 && leader_ == nullptr && waking_ == 0)
        wake(*std::ranges::find_if(waiters_, &waiter::is_asleep));
}

void shared_loop::sleep(waiter& who, time_point until) {
    who.is_asleep = true;
    unlock();
    std::unique_lock held{mutex_};
    const auto is_woken = [&] { return !who.is_asleep; };
    if (until == never)
        who.bell.wait(held, is_woken);
    else
        who.bell.wait_until(held, until, is_woken);
    who.is_asleep = false;
    static_cast<void>(held.release());
    holder_.store(std::this_thread::get_id(), std::memory_order_relaxed);
}

void shared_loop::wake(waiter& who) {
    if (!std::exchange(who.is_asleep, false))
        return;
    to_ring_.push_back(&who);
    if (&who != &deputy_) {
        --sleeping_;
        ++waking_;
    }
}

void shared_loop::end_wait(waiter& who) {
    who.is_over = true;
    if (leader_ == &who)
        interrupt_leader();
    else
        wake(who);
}

void shared_loop::interrupt_leader() {
    asio::post(io_, [] {});
}

void shared_loop::stop() {
    is_stopped_ = true;
    if (on_stop_)
        push(std::exchange(on_stop_, {}));
    for (auto& each : waiters_)
        if (each.operation != 0 && each.is_stoppable)
            end_wait(each);
}

void shared_loop::end_stopped_waits() {
    for (auto& each : waiters_)
        if (each.operation != 0 && each.has_stopped_token())
            end_wait(each);
}

/// Keeps a timer that will fire too early, so most waits make no system call for their deadline.
void shared_loop::watch(time_point deadline) {
    if (armed_for_ <= deadline)
        return;
    timer_.expires_at(deadline);
    timer_.async_wait([this](std::error_code replaced) {
        if (!replaced)
            end_late_waits();
    });
    armed_for_ = deadline;
}

void shared_loop::end_late_waits() {
    armed_for_ = never;
    const auto instant = now();
    auto next = never;
    for (auto& each : waiters_) {
        if (each.operation == 0)
            continue;
        if (each.deadline <= instant)
            end_wait(each);
        else
            next = std::min(next, each.deadline);
    }
    watch(next);
}

/// While calls are made the deputy stays out of the reactor, where every answer would wake it.
void shared_loop::deputise() {
    const presence here{*this};
    lock();
    while (!deputy_.is_over) {
        is_watched_ = std::exchange(was_visited_, false);
        if (is_watched_) {
            pass_lead_on();
            sleep(deputy_, now() + linger_);
            run_due(); // what has lingered
            // Callers that never have to wait leave the socket and the timers unattended.
            for (bool more = true; more && leader_ == nullptr && sleeping_ + waking_ == 0;)
                more = lead(deputy_, false) && !deputy_.is_over;
        } else if (leader_ == nullptr) {
            lead(deputy_, true);
        } else {
            sleep(deputy_); // until a visit ends
        }
    }
    pass_lead_on();
    unlock();
}

bool shared_loop::ticket::redeem() const {
    if (who->operation != operation)
        return false;
    loop->end_wait(*who);
    return true;
}

shared_loop::wait::wait(shared_loop& in, const std::stop_token* token)
    : ticket_{&in, in.vacant_, next_operation()} {
    if (ticket_.who == nullptr) {
        in.to_ring_.reserve(in.waiters_.size() + 2); // with this one and the deputy
        ticket_.who = &in.waiters_.emplace_back();
    }
    in.vacant_ = ticket_.who->next_vacant;
    ticket_.who->operation = ticket_.operation;
    ticket_.who->token = token;
    ticket_.who->is_over = false;
}

shared_loop::wait::~wait() {
    ticket_.who->operation = 0;
    ticket_.who->next_vacant = std::exchange(ticket_.loop->vacant_, ticket_.who);
}

void shared_loop::wait::until(time_point deadline, bool is_stoppable) const {
    auto& loop = *ticket_.loop;
    auto& self = *ticket_.who;
    self.deadline = deadline;
    self.is_stoppable = is_stoppable;
    loop.watch(deadline);
    loop.is_urgent_ = true;
    while (!self.is_over && !self.has_stopped_token()) {
        if (loop.is_urgent_ && loop.waking_ == 0) {
            loop.run_due();
        } else if (loop.leader_ == nullptr) {
            if (!loop.read_directly(self))
                loop.lead(self, true);
        } else {
            ++loop.sleeping_;
            loop.sleep(self);
            --loop.waking_;
        }
    }
}

} // namespace taskwire::detail
