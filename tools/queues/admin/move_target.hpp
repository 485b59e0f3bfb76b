#pragma once

#include <queues/admin/session.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace taskwire::tools::admin {

/// The queue that a transfer fills. A full queue can confirm a new task and drop its oldest task.
/// To prevent that, tasks are published in groups. A group's size depends on what the queue's
/// arguments or the management API reveal:
///
/// - A queue without a length limit, or that rejects tasks when it is full, takes any group.
/// - A queue with a known length limit is filled up to that limit.
/// - Any other queue may have a limit from a policy, which AMQP does not show. Without readers,
///   the queue gets one task at a time, and its length must grow each time. Readers shorten the
///   queue and would hide a dropped task, so with readers it is filled only up to the greatest
///   length seen so far.
///
/// If it is unknown whether the next task would make the queue drop one, there is no room.
///
/// *Lifetimes*: the session is borrowed. *Errors*: throws taskwire::error and api_error.
class move_target {
  public:
    /// `requests` selects the connection on which the queue's length is checked. With
    /// purpose::copies, the checks need no connection of their own. The drawback is that an alarm
    /// blocks that connection, so an alarm that begins after a group makes the group's check fail.
    move_target(session& session, connection_pool& pool, std::string queue, bool is_unchecked,
                purpose requests = purpose::control);

    /// Checks that the queue exists. If it is missing and `new_type` is set, creates it. `api` is
    /// the management API of the target's broker, or null. `source` is the queue that the tasks
    /// come from.
    asio::awaitable<void> open(std::optional<queue_type> new_type, management::api* api,
                               std::string source);
    /// Returns how many tasks the next group may have; 0 if one more could make the queue drop a
    /// task.
    asio::awaitable<std::uint32_t> start_group();
    advice explain_lack_of_room() const;
    /// Returns the problem if the queue has discarded tasks since start_group().
    asio::awaitable<std::optional<advice>> check_group(std::uint32_t confirmed_count);

    const std::string& name() const { return queue_; }
    const advice_context& context() const { return context_; }
    /// Closes the connections to the target's broker, unless they belong to the session.
    void close();

  private:
    asio::awaitable<std::uint32_t> read_length();
    asio::awaitable<void> check_for_workers();
    /// Reads the queue's length limit from the management API. Returns false if the API may belong
    /// to another broker, lists no classic or quorum queue of this name, or shows a limit in bytes.
    asio::awaitable<bool> read_limits(management::api& api, std::string source);
    asio::awaitable<void> inspect(client main_client);
    std::uint32_t room() const;

    session& session_;
    std::string queue_;
    advice_context context_;
    control_channel control_;
    std::uint32_t length_ = 0; // the queue's length before the current group
    /// The greatest length seen. It starts at 1, because any queue can hold one task.
    std::uint32_t length_max_ = 1;
    std::optional<std::int64_t> limit_;   // the length above which the oldest tasks are dropped
    std::string limit_origin_;            // the policy or argument behind limit_, from the API
    std::chrono::milliseconds waited_{0}; // the total time spent waiting for room
    std::uint64_t single_count_ = 0;      // the number of groups with one task
    bool rejects_when_full_ = false;
    bool has_readers_ = false;
    bool is_group_safe_ = false; // the group fits even if no reader takes a task
    bool may_count_ = true;
    bool is_unchecked_;
};

} // namespace taskwire::tools::admin
