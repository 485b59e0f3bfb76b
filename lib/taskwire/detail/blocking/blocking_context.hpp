#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include <taskwire/blocking.hpp>
#include <taskwire/detail/async/callback_host.hpp>
#include <taskwire/detail/async/process.hpp>
#include <taskwire/detail/blocking/callback_thread.hpp>
#include <taskwire/detail/blocking/shared_loop.hpp>

namespace taskwire::detail {

/// The event loop and the callback thread of a blocking client. Callbacks run without the loop's
/// lock, so a slow one holds up neither calls nor heartbeats.
///
/// *Lifetimes*: the last handle calls `shut_down`. A dial attempt may keep the object for longer.
class blocking_context : public std::enable_shared_from_this<blocking_context> {
  public:
    explicit blocking_context(const blocking::timing& times);

    /// Returns the options with their callbacks redirected to the callback thread. Starts that
    /// thread if there are any callbacks.
    client_options adopt_callbacks(client_options options);
    /// Ends both threads and destroys all handlers. Queued callbacks may run until the deadline.
    void shut_down(time_point deadline, bool is_exiting);

    /// An exit listener calls this to be run again if the exiting thread makes another blocking
    /// call, as a static destructor may. Calls of other threads do not prolong the exit. The caller
    /// must hold the loop's lock.
    void repeat_after_late_call(std::weak_ptr<exit_listener> listener);
    /// The caller must hold the loop's lock.
    void on_call() {
        if (!past_exit_listeners_.empty()) [[unlikely]]
            on_call_during_exit();
    }

    /// If a callback requests the stop, the stop takes effect only when the callback returns. The
    /// threads that it wakes therefore see everything that the callback has done.
    void request_stop();
    bool stop_requested() const;
    /// The callback of a call's stop token, on any thread.
    void on_token_stopped();

    shared_loop loop;
    callback_thread callbacks;
    const std::chrono::milliseconds call_timeout;
    const process_mark origin{};
    const callback_host host;

  private:
    class dial_executor;
    using credentials_provider = callback_host::credentials_provider;
    using credentials_callback = callback_host::credentials_callback;

    /// Calls the provider on the callback thread, and then `done` under the loop's lock. The caller
    /// must hold that lock.
    void fetch_credentials(credentials_provider provider, const proto::credentials& defaults,
                           credentials_callback done);
    void run_dial(callback<> job);
    strand make_dial_strand();
    void on_call_during_exit();
    void after_callback(const std::exception_ptr& thrown);
    void complete_credentials(std::error_code fault, const proto::credentials& fetched);

    proto::ring<credentials_callback> on_credentials_; ///< needs the loop's lock
    bool is_stop_pending_ = false;                     ///< only on the callback thread
    std::atomic<bool> is_shutting_down_ = false;
    std::vector<std::weak_ptr<exit_listener>> past_exit_listeners_;
    std::thread::id exiting_thread_;
};

} // namespace taskwire::detail
