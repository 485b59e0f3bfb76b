#include <taskwire/detail/loop/option_callbacks.hpp>

#include <taskwire/detail/async/callback_forwarding.hpp>

namespace taskwire::detail {
namespace {

/// An executor that runs handlers in `dispatch`. Sockets and timers that use it belong to the
/// client's reactor, so it keeps the reactor alive.
class loop_executor {
  public:
    explicit loop_executor(std::shared_ptr<client_thread> thread) noexcept
        : thread_(std::move(thread)) {}

    template <class Function>
    void execute(Function function) const {
        if (thread_->loop.post(std::move(function)))
            thread_->wake_loop();
    }
    asio::execution_context& query(asio::execution::context_t) const noexcept {
        return thread_->get_context();
    }
    static constexpr auto query(asio::execution::blocking_t) noexcept {
        return asio::execution::blocking_t::never;
    }
    bool operator==(const loop_executor&) const noexcept = default;

  private:
    std::shared_ptr<client_thread> thread_;
};

/// Replaces a callback by a reference to it, which only a job of the loop may call.
template <class Result, class... Arguments>
void move_to_loop(std::function<Result(Arguments...)>& function, dispatch_queue& loop) {
    if (function)
        function = [original = loop.keep(std::exchange(function, {}))](Arguments... arguments) {
            return (*dispatch_queue::get(original))(arguments...);
        };
}

} // namespace

option_callbacks::option_callbacks(const std::shared_ptr<client_thread>& thread)
    : host{.fetch_credentials = std::bind_front(&option_callbacks::fetch_credentials, this),
           .run_dial = [thread](callback<> job) { thread->loop.post(std::move(job)); },
           .make_dial_strand =
               [thread] { return strand{asio::any_io_executor{loop_executor{thread}}}; }},
      thread_(*thread) {}

client_options option_callbacks::adopt(client_options options) {
    auto& loop = thread_.loop;
    for_each_notification(options, [&loop](auto& function) {
        move_to_loop(function, loop);
        post_calls_of(function, loop);
    });
    move_to_loop(options.connect.credentials_provider, loop);
    if (options.connect.dial.target<library_dial>() == nullptr) {
        move_to_loop(options.connect.dial, loop);
    } else {
        host.run_dial = std::bind_front(&client_thread::post, &thread_);
        host.make_dial_strand = [this] { return thread_.get_strand(); };
    }
    return options;
}

void option_callbacks::fetch_credentials(callback_host::credentials_provider provider,
                                         const proto::credentials& defaults,
                                         callback_host::credentials_callback done) {
    credentials_waiters_.push_back(std::move(done));
    thread_.loop.post([this, provider = std::move(provider), login = defaults]() mutable {
        call_provider(provider, login, [this](std::error_code fault, const auto& fetched) {
            thread_.post(
                [this, fault, fetched] { credentials_waiters_.pop_front()(fault, fetched); });
        });
    });
}

} // namespace taskwire::detail
