#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include <taskwire/blocking.hpp>
#include <taskwire/detail/callback_host.hpp>
#include <taskwire/detail/callback_thread.hpp>
#include <taskwire/detail/process.hpp>
#include <taskwire/detail/shared_loop.hpp>

namespace taskwire::detail {

/// The event loop and the callback thread of a blocking client. Callbacks run without the loop's
/// lock, so a slow one holds up neither calls nor heartbeats.
///
/// *Lifetimes*: the last handle calls `shut_down`. A dial attempt may keep the object for longer.
class blocking_context : public std::enable_shared_from_this<blocking_context> {
  public:
    explicit blocking_context(const blocking::timing& times);

    /// Returns these options with callbacks that run on the callback thread, which it starts if
    /// there are any.
    client_options adopt_callbacks(client_options options);
    /// Ends both threads and destroys all handlers. Queued callbacks may run until the deadline.
    void shut_down(time_point deadline, bool is_exiting);

    /// For a running exit listener: it runs again if the exiting thread makes another call, as a
    /// static destructor may. Calls of other threads do not prolong the exit. Needs the lock.
    void repeat_after_late_call(std::weak_ptr<exit_listener> listener);
    /// Needs the lock.
    void on_call() {
        if (!past_exit_listeners_.empty()) [[unlikely]]
            on_call_during_exit();
    }

    /// A callback's request takes effect when it returns, so what it does next is visible to the
    /// threads that stop.
    void request_stop();
    bool stop_requested() const;

    shared_loop loop;
    callback_thread callbacks;
    const std::chrono::milliseconds call_timeout;
    const process_mark origin{};
    const callback_host host;

  private:
    class dial_executor;
    using credentials_provider = callback_host::credentials_provider;
    using credentials_callback = callback_host::credentials_callback;

    /// Calls the provider, then `done` under the lock. Needs the lock.
    void fetch_credentials(credentials_provider provider, proto::credentials defaults,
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
