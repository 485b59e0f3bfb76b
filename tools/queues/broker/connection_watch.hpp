#pragma once

#include <common/cli/shared_options.hpp>
#include <common/console/reporter.hpp>
#include <queues/broker/advice.hpp>

#include <common/io/wake_up.hpp>

#include <taskwire/client.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>

namespace taskwire::tools {

/// A watch on a client's connection. It reports an outage on stderr: once when it begins, however
/// many attempts there are, if the broker refuses the login, and when it is over. The same for a
/// queue whose node is down, and for a binding that the client cannot restore.
/// *Lifetimes*: it must outlive the client's io_context's run; the reporter is borrowed.
/// *Thread safety*: none; everything on the client's strand.
class connection_watch {
  public:
    connection_watch(const strand& executor, reporter& say, advice_context context,
                     reconnect_choice reconnect);

    /// For client_options::on_event.
    void on_event(const any_client_event& event);
    /// client::open has completed.
    void on_opened();
    /// The client has ended for good.
    void on_ended();

    /// While it is quiet, it leaves reports about the connection to the tool's other watch.
    void set_quiet(bool is_quiet) { is_quiet_ = is_quiet; }

    bool is_connected() const { return is_connected_; }
    /// True while the broker or a queue is known to be unavailable.
    bool is_in_outage() const { return is_told_ || has_unavailable_queue(); }

    /// Why a binding of --bind is missing since the last reconnect; "" if none is.
    const std::string& binding_problem() const { return binding_problem_; }

    /// The queue is away (see is_away) or back. Returns false if it has been away for longer than
    /// --reconnect allows. `queue`, here and below: "" is that of the context.
    bool may_await_queue(const error& refusal, const std::string& queue = {});
    void on_queue_back(const std::string& queue = {});
    bool awaits_queue(const std::string& queue) const { return away_since_.contains(queue); }

    /// Waits while there is no connection. Returns false if the client has ended instead.
    asio::awaitable<bool> reconnected();

    /// Runs `prepare`, and repeats it if the connection was lost meanwhile and is back, or while
    /// the queue is away. So `prepare` must be safe to repeat.
    /// *Errors*: throws what `prepare` throws, unless that has passed.
    asio::awaitable<void> repeat_until_done(std::function<asio::awaitable<void>()> prepare,
                                            std::string_view queue = {});
    /// The same for a question whose answer does not show whether the queue is back.
    asio::awaitable<void> await_answer(std::function<asio::awaitable<void>()> ask,
                                       std::string_view queue = {});

  private:
    void on(const client_event::lost& event);
    void on(const client_event::waiting& event);
    void on(const client_event::recovered& event);
    void on(const client_event::completed& event);
    void report_if_silent(const client_event::recovered::failure& refusal);
    std::string explain_bindings(std::span<const client_event::recovered::failure> refusals) const;
    void give_up_binding(const std::string& problem);
    std::string for_how_long() const;
    bool has_unavailable_queue() const { return !away_since_.empty() || !silent_queues_.empty(); }

    strand strand_;
    reporter& say_;
    advice_context context_;
    std::optional<std::chrono::milliseconds> wait_max_;
    wake_up changed_;
    std::string refusal_; // the last one that was reported in this outage
    std::string binding_problem_;
    bool is_binding_given_up_ = false; // until the next connection
    std::uint64_t loss_count_ = 0;
    bool is_connected_ = false;
    bool has_ended_ = false;
    bool is_quiet_ = false;
    bool is_told_ = false;                                                    // the present outage
    std::map<std::string, std::chrono::steady_clock::time_point> away_since_; // by queue
    /// The client waits for these queues by itself, to restore their consumers.
    std::set<std::string> silent_queues_;
};

} // namespace taskwire::tools
