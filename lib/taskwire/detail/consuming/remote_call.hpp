#pragma once

#include <memory>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/consuming/any_handler.hpp>

namespace taskwire::detail {

struct drain_request;

/// Calls a handler on the executor to which it is bound, one delivery at a time.
///
/// *Lifetimes*: the coroutine that awaits a call belongs to the connection's io_context, and may be
/// destroyed with it while the handler runs. The call then owns its delivery, and touches nothing
/// of that io_context again.
/// *Thread safety*: only on the strand.
class remote_call {
  public:
    remote_call(const any_handler& handler, const strand& home) : handler_(handler), wait_(home) {}
    remote_call(const remote_call&) = delete;
    remote_call& operator=(const remote_call&) = delete;
    ~remote_call();

    /// False if the call was withdrawn.
    /// *Errors*: throws what the handler has thrown.
    asio::awaitable<bool> operator()(delivery& task, response& answer);
    /// Ends the call if it still waits for a thread.
    void withdraw();
    /// True if the running handler itself has requested this drain.
    bool is_source_of(const drain_request& request) const;

  private:
    struct state;
    class ticket;

    static asio::awaitable<void> run(ticket held);
    void detach();

    const any_handler& handler_;
    asio::steady_timer wait_;     ///< never expires: cancelling it resumes the caller
    std::shared_ptr<state> call_; ///< nullptr between calls
};

} // namespace taskwire::detail
