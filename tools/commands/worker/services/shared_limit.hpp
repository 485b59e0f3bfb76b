#pragma once

#include <commands/worker/scheduler/permit_check.hpp>
#include <commands/worker/scheduler/permit_pool.hpp>
#include <commands/worker/service.hpp>
#include <commands/worker/services/permit_client.hpp>
#include <commands/worker/services/service_context.hpp>

#include <functional>
#include <string>

namespace taskwire::tools::worker {

/// Serves --shared-jobs or --shared-rate: it passes the requests of the scheduler's permit_pool to
/// the broker, and reports trouble. While the broker does not answer, no task starts.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class shared_limit : public service {
  public:
    shared_limit(const service_context& context, scheduling::permit_pool& pool,
                 std::function<void(const advice&)> on_fatal);

    /// Opens the channel for permits, before optional channels can use up the broker's limit.
    asio::awaitable<void> prepare();
    /// Call it before the worker takes tasks. Calls `on_fatal` if the broker's user may not
    /// publish the messages in which a shared rate records the start of tasks.
    asio::awaitable<void> check_permission();
    asio::awaitable<void> run();
    void on_main_lost(const error& cause);
    /// Call it whenever the scheduler has had an input.
    void on_scheduled();
    /// Call it if the broker was down when the worker started. Other workers may then still have to
    /// reclaim their permits, so the pool treats this like any outage.
    void on_early_outage() { pool_.on_failure(clock::now()); }
    /// Waits until the worker can exit without letting another worker start a task too early. It
    /// waits two seconds at most for each record to be confirmed.
    asio::awaitable<void> await_last_start();
    void release_optional_channel() { client_.release_optional_channel(); }
    void close();

    /// Why the worker cannot know whether it is within the limit; "" if it can.
    const std::string& problem() const { return problem_; }
    bool is_reached() const { return pool_.is_reached(); }
    /// The option with its value, such as "--shared-rate 5/s".
    std::string setting() const;

  private:
    std::string_view option() const;
    void on_restored();
    void on_failure(const error& fault);
    advice explain(const error& fault) const;
    asio::awaitable<void> watch_permits();
    asio::awaitable<void> verify_permits();
    void on_permits_lost();
    asio::awaitable<void> keep_records();
    bool has_unrecorded_start() const {
        return pool_.unrecorded_until(clock::now()) != scheduling::never;
    }
    asio::awaitable<bool> record_start(clock::time_point expires_at);
    asio::awaitable<void> check_record(clock::time_point expires_at);
    void fail_if_forbidden(const publish_outcome& outcome);

    const service_context& context_;
    scheduling::permit_pool& pool_;
    std::function<void(const advice&)> on_fatal_;
    permit_client client_;
    clock::time_point wakes_at_ = {};
    clock::time_point occupied_until_ = {}; // the pool's value at the last on_scheduled()
    scheduling::permit_check check_;
    wake_up check_pause_;
    bool is_verifying_ = false;
    bool is_check_idle_ = true; // watch_permits() sleeps without a deadline
    wake_up recorded_;
    wake_up record_pause_;
    std::string problem_;
    bool is_reported_ = false; // whether problem_ has been logged
    bool has_worked_ = false;
    bool has_waited_ = false;
};

} // namespace taskwire::tools::worker
