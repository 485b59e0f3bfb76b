#include <taskwire/detail/handlers/call_queue.hpp>

#include <algorithm>
#include <stdexcept>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/co_spawn.hpp>
#include <asio/defer.hpp>

namespace taskwire::detail {
namespace {

/// After a longer call, each queued call gets a job of its own.
constexpr std::chrono::microseconds quick_call_time{25};
/// A job starts no further call after this time.
constexpr std::chrono::microseconds job_time_max{100};
constexpr std::size_t lookahead_count_max = 128;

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
        const bool is_dropped = !caller_;
        while (handler_ || (is_dropped && begin_call({}))) {
            result_.thrown =
                std::make_exception_ptr(std::runtime_error{"its executor has stopped"});
            end_call();
        }
        const std::lock_guard lock{queue_->mutex_};
        if (caller_)
            queue_->callers_.erase(*caller_);
    }

    /// For a handler that is a function.
    void operator()() {
        const auto deadline = now() + job_time_max;
        while (begin_call({.identity = {.thread = std::this_thread::get_id()}})) {
            bool was_quick = false;
            try {
                queue_->post_jobs(*handler_); // for the calls behind this one
                const auto start = now();
                handler_->call_function(result_.call.batch, result_.answer);
                was_quick = now() - start < quick_call_time;
            } catch (...) {
                result_.thrown = std::current_exception();
                result_.is_abandoned = !result_.thrown;
                if (result_.is_abandoned)
                    throw;
            }
            const bool yields = !was_quick || now() >= deadline;
            const auto executor = yields ? handler_->executor() : asio::any_io_executor{};
            const bool goes_on = end_call(was_quick);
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
        asio::co_spawn(
            asio::any_io_executor{own_strand}, run(std::move(self), {{}, own_strand, signal}),
            asio::bind_cancellation_slot(signal->slot(), [signal](const std::exception_ptr&) {}));
    }

  private:
    static asio::awaitable<void> run(job self, caller coroutine) {
        const auto state = co_await asio::this_coro::cancellation_state;
        coroutine.identity.coroutine = state.slot();
        if (!self.begin_call(coroutine))
            co_return;
        try {
            co_await (*self.handler_)(self.result_.call.batch, self.result_.answer);
        } catch (...) {
            self.result_.thrown = std::current_exception();
        }
        self.end_call();
    }

    /// False if no call is queued.
    bool begin_call(const caller& self) {
        const std::lock_guard lock{queue_->mutex_};
        if (!caller_) {
            --queue_->waiting_job_count_;
            caller_ = queue_->callers_.insert(queue_->callers_.end(), self);
        }
        if (queue_->queued_.empty())
            return false;
        result_.call = std::move(queue_->queued_.front());
        queue_->queued_.pop_front();
        handler_ = queue_->handler_;
        return true;
    }

    /// Reports the call's result. Returns true if it has queued the next delivery of the lookahead.
    /// The program's handler object is released first, because `consumer::run` may complete as soon
    /// as the report is posted.
    bool end_call(bool was_quick = false) {
        const bool is_finished = !result_.thrown && !handler_->replies() && !handler_->batching();
        handler_ = nullptr;
        auto& queue = *queue_;
        const std::lock_guard lock{queue.mutex_};
        if (!queue.handler_)
            return false;
        queue.are_calls_quick_ = was_quick;
        auto& report = queue.open_report();
        if (!is_finished) {
            report.results.push_back(std::exchange(result_, {}));
            return false;
        }
        auto& message = result_.call.batch.front();
        report.finished.push_back(std::move(message));
        if (queue.lookahead_.empty() || queue.is_end_requested_) {
            ++report.free_count;
            return false;
        }
        message = queue.lookahead_.pop_front();
        queue.queued_.push_back({std::move(result_.call.batch)});
        return true;
    }

    std::shared_ptr<call_queue> queue_;
    std::optional<std::list<caller>::iterator> caller_; ///< once it has started
    std::shared_ptr<const any_handler> handler_;        ///< during a call
    call_result result_;
};

call_queue::call_queue(std::shared_ptr<const any_handler> handler, const consumer_core& consumer,
                       std::function<void()> on_report)
    : handler_(std::move(handler)),
      is_end_requested_(consumer.is_end_requested()),
      home_(consumer.queue()),
      on_report_(std::move(on_report)) {}

/// Needs the lock.
call_report& call_queue::open_report() {
    const std::uint64_t dispatch_count = home_.dispatch_count;
    if (std::exchange(reported_at_, dispatch_count) != dispatch_count || reports_.empty()) {
        reports_.push_back({});
        reports_.back().finished.reserve(std::min<std::size_t>(lookahead_.size() + 4, 32));
        asio::post(home_.get_strand(), on_report_);
    }
    return reports_.back();
}

call_report call_queue::take_report() {
    const std::lock_guard lock{mutex_};
    return reports_.pop_front();
}

void call_queue::push(handler_call call) {
    const std::lock_guard lock{mutex_};
    queued_.push_back(std::move(call));
}

void call_queue::start_jobs() {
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

std::deque<handler_call> call_queue::withdraw() {
    const std::lock_guard lock{mutex_};
    return std::exchange(queued_, {});
}

/// The handlers' threads need the lock all the time, so the deliveries are taken without it.
std::size_t call_queue::extend_lookahead(handler_machine& source) {
    std::unique_lock lock{mutex_};
    const auto room = lookahead_count_max - lookahead_.size();
    lock.unlock();
    for (std::optional<delivery> next; taken_.size() < room && (next = source.take_ahead());)
        taken_.push_back(std::move(*next));
    const auto count = taken_.size();
    lock.lock();
    while (!taken_.empty())
        lookahead_.push_back(taken_.pop_front());
    return count;
}

std::vector<delivery> call_queue::withdraw_lookahead() {
    std::vector<delivery> deliveries;
    const std::lock_guard lock{mutex_};
    while (!lookahead_.empty())
        deliveries.push_back(lookahead_.pop_front());
    return deliveries;
}

/// While the lock is held, no job can be destroyed, so each job's executor is still valid.
void call_queue::cancel_coroutines() {
    const std::lock_guard lock{mutex_};
    for (const auto& each : callers_)
        if (each.executor)
            post_to(*each.executor, [weak = each.signal] {
                if (const auto signal = weak.lock())
                    signal->emit(asio::cancellation_type::terminal);
            });
}

bool call_queue::is_source_of(const drain_request& request) {
    const std::lock_guard lock{mutex_};
    return std::ranges::any_of(callers_, [&](const caller& each) {
        return each.executor ? request.is_awaited_by(each.identity.coroutine)
                             : request.thread == each.identity.thread;
    });
}

void call_queue::close() {
    handler_->work()->finish();
    const std::lock_guard lock{mutex_};
    handler_ = nullptr;
    queued_.clear();
    lookahead_.clear();
}

} // namespace taskwire::detail
