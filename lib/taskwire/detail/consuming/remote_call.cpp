#include <taskwire/detail/consuming/remote_call.hpp>

#include <mutex>
#include <stdexcept>
#include <thread>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/co_spawn.hpp>
#include <asio/redirect_error.hpp>

#include <taskwire/detail/consuming/consumer_core.hpp>

namespace taskwire::detail {

/// What the strand and the handler's thread share.
struct remote_call::state {
    enum class stage : std::uint8_t { queued, withdrawn, running, finished };

    std::mutex mutex;
    remote_call* owner = nullptr; ///< nullptr once nobody waits; written only on the strand
    stage progress = stage::queued;
    std::thread::id thread;            ///< identifies a plain handler
    asio::cancellation_slot coroutine; ///< identifies a coroutine handler

    // Only the handler's thread uses these while it runs.
    delivery task;
    response answer;
    std::exception_ptr thrown;
    asio::cancellation_signal signal; ///< never emitted: it gives the coroutine a slot of its own
};

/// Wakes the caller when the call is destroyed, whether or not its executor has run it.
class remote_call::ticket {
  public:
    explicit ticket(std::shared_ptr<state> call) : call_(std::move(call)) {}
    ticket(ticket&&) = default;
    ticket(const ticket&) = delete;
    ticket& operator=(const ticket&) = delete;
    ~ticket() {
        if (!call_)
            return;
        const std::lock_guard lock{call_->mutex};
        if (call_->owner == nullptr)
            return;
        if (std::exchange(call_->progress, state::stage::finished) == state::stage::queued)
            call_->thrown = std::make_exception_ptr(std::runtime_error{"its executor has stopped"});
        asio::post(call_->owner->wait_.get_executor(), [call = call_] {
            if (call->owner != nullptr)
                call->owner->wait_.cancel();
        });
    }

    state& call() const { return *call_; }

  private:
    std::shared_ptr<state> call_;
};

remote_call::~remote_call() {
    detach();
}

void remote_call::detach() {
    if (const auto call = std::exchange(call_, nullptr)) {
        const std::lock_guard lock{call->mutex};
        call->owner = nullptr;
    }
}

asio::awaitable<bool> remote_call::operator()(delivery& task, response& answer) {
    const auto call = std::make_shared<state>();
    call->owner = this;
    call->task = std::move(task);
    call_ = call;
    asio::co_spawn(
        handler_.executor(), run(ticket{call}),
        asio::bind_cancellation_slot(call->signal.slot(), [call](const std::exception_ptr&) {}));
    asio_error woken;
    wait_.expires_at(never);
    co_await wait_.async_wait(asio::redirect_error(asio::use_awaitable, woken));
    detach();
    task = std::move(call->task);
    answer = std::move(call->answer);
    if (const auto thrown = std::exchange(call->thrown, nullptr))
        std::rethrow_exception(thrown);
    co_return call->progress == state::stage::finished;
}

asio::awaitable<void> remote_call::run(ticket held) {
    state& call = held.call();
    const auto cancellation = co_await asio::this_coro::cancellation_state;
    std::unique_lock lock{call.mutex};
    if (call.owner == nullptr)
        co_return;
    const any_handler& handler = call.owner->handler_;
    call.progress = state::stage::running;
    if (handler.is_coroutine())
        call.coroutine = cancellation.slot();
    else
        call.thread = std::this_thread::get_id();
    try {
        const auto kept = handler.target();
        auto handling = handler(call.task, call.answer); // starts when it is awaited
        lock.unlock();
        co_await std::move(handling);
    } catch (...) {
        call.thrown = std::current_exception();
    }
}

void remote_call::withdraw() {
    if (!call_)
        return;
    const std::lock_guard lock{call_->mutex};
    if (call_->progress != state::stage::queued)
        return;
    call_->progress = state::stage::withdrawn;
    call_->owner = nullptr;
    wait_.cancel();
}

bool remote_call::is_source_of(const drain_request& request) const {
    if (!call_)
        return false;
    const std::lock_guard lock{call_->mutex};
    if (call_->progress != state::stage::running)
        return false;
    return handler_.is_coroutine() ? request.is_awaited_by(call_->coroutine)
                                   : request.thread == call_->thread;
}

} // namespace taskwire::detail
