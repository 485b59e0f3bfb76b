#pragma once

#include <queues/admin/session.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace taskwire::tools::admin {

struct target_checks {
    bool are_skipped = false;
    bool stops_in_doubt = false; // takes precedence over are_skipped
};

/// The queue that `move` fills. A full queue can confirm a task and drop its oldest one. So tasks
/// go in groups, whose size depends on what its arguments or the management API reveal:
///
/// - A queue without a length limit, or that rejects tasks when it is full, takes any group.
/// - A queue with a known length limit is filled up to that limit.
/// - Any other queue may have a limit from a policy, which only its length reveals. Without
/// readers,
///   it gets one task at a time, and its length must grow each time. With readers, its length
///   proves nothing, so it is filled only up to the greatest length seen so far.
///
/// If the next task may be unsafe, the move warns and continues, or stops with `stops_in_doubt`.
///
/// *Lifetimes*: the session is borrowed. *Errors*: throws taskwire::error and api_error.
class move_target {
  public:
    move_target(session& session, connection_pool& pool, std::string queue, target_checks checks);

    /// Checks that the queue exists, or creates it if there is a `new_type`. `api` is the
    /// management API of the target's broker, or null. `source` is the queue that the tasks come
    /// from.
    asio::awaitable<void> open(std::optional<queue_type> new_type, management::api* api,
                               std::string source);
    /// Returns how many tasks the group may have; 0 if no further task is safe.
    asio::awaitable<std::uint32_t> start_group();
    advice explain_lack_of_room() const;
    /// Returns the problem if the queue has discarded tasks since start_group().
    asio::awaitable<std::optional<advice>> check_group(std::uint32_t confirmed_count);

    const std::string& name() const { return queue_; }
    const advice_context& context() const { return context_; }
    control_channel& outlet() { return outlet_; }
    /// Closes the connections, if they lead to another broker than the session's.
    void close();

  private:
    asio::awaitable<std::uint32_t> read_length();
    asio::awaitable<void> check_for_workers();
    /// Returns false if the API's facts cannot be relied on, or do not show the queue's room.
    asio::awaitable<bool> read_limits(management::api& api, std::string source);
    asio::awaitable<void> inspect(client main_client);
    std::uint32_t room() const;
    /// Warns that tasks may be dropped, and turns the checks off. With --cautious, it returns false
    /// instead.
    bool accept_doubt();
    std::string describe_doubt() const;

    session& session_;
    std::string queue_;
    advice_context context_;
    control_channel control_;             // for requests, which an alarm would block on outlet_
    control_channel outlet_;              // for tasks
    std::uint32_t length_ = 0;            // before the group
    std::uint32_t length_max_ = 1;        // the greatest length seen; any queue holds one task
    std::optional<std::int64_t> limit_;   // beyond it, the oldest tasks are dropped
    std::string limit_origin_;            // what sets limit_, if the API has shown that
    std::chrono::milliseconds waited_{0}; // the total time spent waiting for room
    std::uint64_t single_count_ = 0;      // the number of groups with one task
    bool rejects_when_full_ = false;
    bool has_readers_ = false;
    bool is_group_safe_ = false; // the group fits even if no reader takes a task
    bool may_count_ = true;
    bool is_unchecked_;
    bool stops_in_doubt_;
};

} // namespace taskwire::tools::admin
