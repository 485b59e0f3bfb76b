#include <taskwire/detail/consuming/call_queue.hpp>

#include <algorithm>
#include <iterator>
#include <stdexcept>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/co_spawn.hpp>
#include <asio/defer.hpp>

namespace taskwire::detail {
namespace {

void move_all(std::vector<delivery>& source, std::vector<delivery>& target) {
    std::ranges::move(source, std::back_inserter(target));
    source.clear();
}

} // namespace

/// If its executor destroys a job before or during a call, the calls that depend on it fail.
class call_queue::job {
  public:
    explicit job(std::shared_ptr<call_queue> queue) : queue_(std::move(queue)) {}
    job(job&&) = default;
    job(const job&) = delete;
    job& operator=(const job&) = delete;
    ~job() {
        if (!queue_)
            return;
        const bool is_dropped = is_waiting_;
        while (is_calling_ || (is_dropped && begin_call({}).has_value()))
            end_call(std::make_exception_ptr(std::runtime_error{"its executor has stopped"}));
    }

    /// For a handler that is a function.
    void operator()() {
        const auto deadline = now() + job_time_max;
        while (auto handler = begin_call({.thread = std::this_thread::get_id()})) {
            std::exception_ptr thrown;
            bool was_quick = false;
            try {
                queue_->post_jobs(*handler); // for the calls behind this one
                const auto start = now();
                handler->call_function(current().batch, current().answer);
                was_quick = now() - start < quick_call_time;
            } catch (...) {
                thrown = std::current_exception();
            }
            const bool yields = !was_quick || now() >= deadline;
            const auto executor = yields ? handler->executor() : asio::any_io_executor{};
            handler.reset();
            const bool goes_on = end_call(std::move(thrown), was_quick);
            if (!yields)
                continue;
            if (goes_on && queue_->reserve_job()) // unlike `post`, this wakes no other thread
                asio::defer(executor, job{queue_});
            return;
        }
    }

    /// For a handler that is a coroutine.
    static void spawn(job self, const asio::any_io_executor& executor) {
        const auto signal = std::make_shared<asio::cancellation_signal>();
        const strand own_strand{executor};
        self.cancellation_ = std::make_unique<cancellation>(cancellation{own_strand, signal});
        asio::co_spawn(
            asio::any_io_executor{own_strand}, run(std::move(self)),
            asio::bind_cancellation_slot(signal->slot(), [signal](const std::exception_ptr&) {}));
    }

  private:
    static asio::awaitable<void> run(job self) {
        const auto state = co_await asio::this_coro::cancellation_state;
        auto handler = self.begin_call({.coroutine = state.slot()});
        if (!handler)
            co_return;
        std::exception_ptr thrown;
        try {
            co_await (*handler)(self.current().batch, self.current().answer);
        } catch (...) {
            thrown = std::current_exception();
        }
        handler.reset();
        self.end_call(std::move(thrown));
    }

    call& current() const { return queue_->calls_[number_]; }

    /// Empty if no call is queued. The result keeps the program's object alive. It must be reset
    /// before `end_call`, after which `consumer::run` may complete.
    std::optional<any_handler> begin_call(const caller& identity) {
        const std::lock_guard lock{queue_->mutex_};
        if (std::exchange(is_waiting_, false))
            --queue_->waiting_job_count_;
        if (queue_->queued_.empty())
            return std::nullopt;
        number_ = queue_->queued_.front();
        queue_->queued_.pop_front();
        queue_->callers_[number_] = identity;
        queue_->cancellations_[number_] = cancellation_.get();
        current().has_started = is_calling_ = true;
        return *queue_->handler_;
    }

    /// True if the call is queued again, with another delivery.
    bool end_call(std::exception_ptr thrown, bool was_quick = false) {
        is_calling_ = false;
        current().thrown = std::move(thrown);
        std::unique_lock lock{queue_->mutex_};
        queue_->are_calls_quick_ = was_quick;
        queue_->callers_[number_].reset();
        queue_->cancellations_[number_] = nullptr;
        const bool goes_on = queue_->go_on(current());
        if (goes_on)
            queue_->queued_.push_back(number_);
        else
            queue_->ended_.push_back(number_);
        queue_->notify(std::move(lock));
        return goes_on;
    }

    std::shared_ptr<call_queue> queue_;
    std::unique_ptr<cancellation> cancellation_; ///< null for a function
    std::size_t number_ = 0;                     ///< of its call
    bool is_waiting_ = true;
    bool is_calling_ = false;
};

call_queue::call_queue(const any_handler& handler, std::size_t count,
                       std::function<void()> on_ended)
    : calls_(count),
      handler_(&handler),
      callers_(count),
      cancellations_(count),
      on_ended_(std::move(on_ended)) {
    ended_.reserve(count);
}

void call_queue::push(std::size_t number) {
    const std::lock_guard lock{mutex_};
    queued_.push_back(number);
}

void call_queue::start_jobs() {
    if (handler_ != nullptr)
        post_jobs(*handler_);
}

/// Counts another job, if the queued calls need one.
bool call_queue::reserve_job() {
    const std::lock_guard lock{mutex_};
    if (waiting_job_count_ >= queued_.size() || (are_calls_quick_ && waiting_job_count_ != 0))
        return false;
    ++waiting_job_count_;
    return true;
}

void call_queue::post_jobs(const any_handler& handler) {
    while (reserve_job()) {
        job added{shared_from_this()};
        if (handler.is_coroutine())
            job::spawn(std::move(added), handler.executor());
        else
            asio::post(handler.executor(), std::move(added));
    }
}

void call_queue::withdraw_unless(const std::function<bool(delivery_id)>& may_start) {
    std::unique_lock lock{mutex_};
    const auto withdrawn_count = std::erase_if(queued_, [&](std::size_t number) {
        if (may_start(calls_[number].batch.front()))
            return false;
        ended_.push_back(number);
        return true;
    });
    if (withdrawn_count > 0)
        notify(std::move(lock));
}

/// The lock keeps the job alive, and so its executor.
void call_queue::cancel(std::size_t number) {
    const std::lock_guard lock{mutex_};
    if (const auto* running = cancellations_[number])
        post_to(running->executor, [weak = running->signal] {
            if (const auto signal = weak.lock())
                signal->emit(asio::cancellation_type::terminal);
        });
}

/// Needs the lock.
bool call_queue::go_on(call& ended) {
    if (ended.thrown || is_end_requested_ == nullptr)
        return false;
    finished_.push_back(std::move(ended.batch.front()));
    ended.batch.clear();
    if (lookahead_.empty() || *is_end_requested_)
        return false;
    ended.batch.push_back(lookahead_.pop_front());
    ended.has_started = false;
    ended.has_gone_on = true;
    return true;
}

void call_queue::notify(std::unique_lock<std::mutex> lock) {
    if (std::exchange(is_notified_, true))
        return;
    lock.unlock();
    const std::lock_guard notifying{notification_mutex_};
    if (on_ended_)
        on_ended_();
}

void call_queue::take_ended(std::vector<std::size_t>& numbers, std::vector<delivery>& finished) {
    const std::lock_guard lock{mutex_};
    numbers = ended_;
    ended_.clear();
    move_all(finished_, finished);
    is_notified_ = false;
}

void call_queue::take_finished(std::vector<delivery>& finished) {
    const std::lock_guard lock{mutex_};
    move_all(finished_, finished);
}

void call_queue::use_lookahead(const std::atomic<bool>& is_end_requested) {
    const std::lock_guard lock{mutex_};
    is_end_requested_ = &is_end_requested;
}

std::size_t call_queue::lookahead_size() {
    const std::lock_guard lock{mutex_};
    return lookahead_.size();
}

void call_queue::extend_lookahead(std::vector<delivery>& deliveries) {
    const std::lock_guard lock{mutex_};
    for (auto& each : deliveries)
        lookahead_.push_back(std::move(each));
    deliveries.clear();
}

std::vector<delivery> call_queue::take_lookahead() {
    std::vector<delivery> deliveries;
    const std::lock_guard lock{mutex_};
    while (!lookahead_.empty())
        deliveries.push_back(lookahead_.pop_front());
    return deliveries;
}

std::optional<call_queue::caller> call_queue::caller_of(std::size_t number) {
    const std::lock_guard lock{mutex_};
    return callers_[number];
}

void call_queue::close() {
    const std::scoped_lock lock{notification_mutex_, mutex_};
    handler_ = nullptr;
    is_end_requested_ = nullptr;
    queued_.clear();
    on_ended_ = nullptr;
}

} // namespace taskwire::detail
