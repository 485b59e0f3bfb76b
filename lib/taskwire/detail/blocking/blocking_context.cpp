#include <taskwire/detail/blocking/blocking_context.hpp>

#include <algorithm>

#include <taskwire/detail/async/callback_forwarding.hpp>
#include <taskwire/detail/async/process.hpp>

namespace taskwire::detail {

/// An executor that runs handlers on the callback thread, under the loop's lock. Sockets and timers
/// that use it belong to the loop's reactor, so it keeps the loop alive.
class blocking_context::dial_executor {
  public:
    explicit dial_executor(std::shared_ptr<blocking_context> context) noexcept
        : context_(std::move(context)) {}

    template <class Function>
    void execute(Function function) const {
        context_->callbacks.post([&loop = context_->loop, handler = std::move(function)]() mutable {
            const shared_loop::visit locked{loop};
            auto local_handler = std::move(handler); // so it is destroyed under the lock
            local_handler();
        });
    }
    asio::execution_context& query(asio::execution::context_t) const noexcept {
        return context_->loop.get_context();
    }
    static constexpr auto query(asio::execution::blocking_t) noexcept {
        return asio::execution::blocking_t::never;
    }
    bool operator==(const dial_executor&) const noexcept = default;

  private:
    std::shared_ptr<blocking_context> context_;
};

blocking_context::blocking_context(const blocking::timing& times)
    : loop(std::clamp<std::chrono::milliseconds>(times.linger, std::chrono::milliseconds{1},
                                                 std::chrono::hours{24})),
      call_timeout(times.call_timeout),
      host{std::bind_front(&blocking_context::fetch_credentials, this),
           std::bind_front(&blocking_context::run_dial, this),
           std::bind_front(&blocking_context::make_dial_strand, this)} {
    process_mark::watch_forks();
}

client_options blocking_context::adopt_callbacks(client_options options) {
    bool has_callbacks = options.connect.credentials_provider || options.connect.dial;
    for_each_notification(options, [&](auto& function) {
        post_calls_of(function, callbacks);
        has_callbacks = true;
    });
    if (has_callbacks)
        callbacks.start(std::bind_front(&blocking_context::after_callback, shared_from_this()));
    return options;
}

void blocking_context::shut_down(time_point deadline, bool is_exiting) {
    is_shutting_down_ = true;
    {
        const shared_loop::visit locked{loop};
        on_credentials_ = {};
    }
    callbacks.finish(deadline, is_exiting);
    loop.shut_down();
}

void blocking_context::repeat_after_late_call(std::weak_ptr<exit_listener> listener) {
    exiting_thread_ = std::this_thread::get_id();
    past_exit_listeners_.push_back(std::move(listener));
}

void blocking_context::on_call_during_exit() {
    if (std::this_thread::get_id() == exiting_thread_)
        std::ranges::for_each(std::exchange(past_exit_listeners_, {}), notify_at_exit);
}

void blocking_context::request_stop() {
    if (loop.is_inside()) {
        loop.stop();
    } else if (callbacks.is_current()) {
        is_stop_pending_ = true;
    } else {
        const cancellation_deferred uninterrupted;
        const shared_loop::visit locked{loop};
        loop.stop();
    }
}

bool blocking_context::stop_requested() const {
    return loop.is_stopped() || (callbacks.is_current() && is_stop_pending_);
}

void blocking_context::on_token_stopped() {
    if (origin.is_inherited())
        return;
    if (loop.is_inside())
        return loop.end_stopped_waits();
    const cancellation_deferred uninterrupted;
    const shared_loop::visit locked{loop};
    loop.end_stopped_waits();
}

void blocking_context::after_callback(const std::exception_ptr& thrown) {
    if ((!thrown && !is_stop_pending_) || loop.is_entered())
        return;
    const shared_loop::visit locked{loop};
    if (thrown)
        loop.keep_exception(thrown);
    if (std::exchange(is_stop_pending_, false))
        loop.stop();
}

void blocking_context::fetch_credentials(credentials_provider provider,
                                         const proto::credentials& defaults,
                                         credentials_callback done) {
    if (is_shutting_down_)
        return;
    on_credentials_.extend() = std::move(done);
    callbacks.post([this, provider = std::move(provider), fetched = defaults]() mutable {
        if (!is_shutting_down_)
            call_provider(provider, fetched,
                          std::bind_front(&blocking_context::complete_credentials, this));
    });
}

void blocking_context::complete_credentials(std::error_code fault,
                                            const proto::credentials& fetched) {
    const shared_loop::visit locked{loop};
    if (!on_credentials_.empty())
        on_credentials_.pop_front()(fault, fetched);
}

void blocking_context::run_dial(callback<> job) {
    if (!is_shutting_down_)
        callbacks.post(std::move(job));
}

strand blocking_context::make_dial_strand() {
    return strand{asio::any_io_executor{dial_executor{shared_from_this()}}};
}

} // namespace taskwire::detail
