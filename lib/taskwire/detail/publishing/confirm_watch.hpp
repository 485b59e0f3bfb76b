#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/async/completion_queue.hpp>
#include <taskwire/proto/silent_node.hpp>

namespace taskwire::detail {

class session;

/// Feeds a `proto::silent_node_detector` with the messages of all publishers of a client, and drops
/// the connection when the detector says so. The client then recovers as after any loss.
/// *Thread safety*: only on the strand.
class confirm_watch : public std::enable_shared_from_this<confirm_watch> {
  public:
    confirm_watch(const strand& executor, std::size_t host_count)
        : detector_(host_count), timer_(executor) {}

    void on_connected(const std::shared_ptr<session>& connection, std::size_t host);
    /// Call it directly after the message was queued on `connection`.
    void on_published(const session& connection, proto::channel_id channel, std::uint64_t sequence,
                      std::chrono::milliseconds confirm_timeout);
    void on_settled(const proto::event::settled& settled);
    void on_channel_closed(proto::channel_id channel);

  private:
    void schedule_check();
    void check();

    proto::silent_node_detector detector_;
    std::weak_ptr<session> session_;
    asio::steady_timer timer_;
    bool is_scheduled_ = false;
};

} // namespace taskwire::detail
