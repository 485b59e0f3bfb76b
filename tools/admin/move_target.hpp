#pragma once

#include <admin/session.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace taskwire::tools::admin {

/// The queue that `move` fills. A full queue can confirm a task and drop its oldest one, and only
/// its length reveals that. So tasks go in groups, and the queue must grow by each group, unless
/// somebody reads it.
/// *Lifetimes*: the session is borrowed. *Errors*: throws taskwire::error.
class move_target {
  public:
    move_target(session& run, connect_options to, std::string queue);

    /// Checks that the queue exists, or creates it if there is a `new_type`.
    asio::awaitable<void> open(std::optional<queue_type> new_type);
    /// Returns how many tasks the group may have.
    asio::awaitable<std::uint32_t> start_group();
    /// Returns the problem if the queue has discarded tasks since start_group().
    asio::awaitable<std::optional<advice>> check_group(std::uint32_t confirmed_count);

    const std::string& name() const { return queue_; }
    const advice_context& context() const { return context_; }
    carrier& outlet() { return outlet_; }
    void close() {
        by_.close();
        outlet_.close();
    }

  private:
    asio::awaitable<std::uint32_t> read_length();
    asio::awaitable<void> look_for_workers();
    asio::awaitable<bool> may_discard();

    session& session_;
    std::string queue_;
    advice_context context_;
    carrier by_;               // for questions, which an alarm would block on the outlet
    carrier outlet_;           // for tasks
    std::uint32_t length_ = 0; // before the group
    bool has_readers_ = false;
    bool is_checkable_ = true;
};

} // namespace taskwire::tools::admin
