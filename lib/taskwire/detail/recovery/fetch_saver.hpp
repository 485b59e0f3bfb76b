#pragma once

#include <deque>
#include <memory>
#include <string>

#include <taskwire/detail/saving/delivery_saver.hpp>

namespace taskwire::proto {
class connection;
}

namespace taskwire::detail {

/// Owns the `delivery_saver` for a client's basic.get from one queue.
/// *Thread safety*: only on the strand.
class fetch_saver : public std::enable_shared_from_this<fetch_saver> {
  public:
    static std::shared_ptr<fetch_saver> make(completion_queue& queue, std::string queue_name);
    /// False for all replies to basic.get that `intercept` need not see.
    static bool is_near_limit(const proto::event::reply& reply);

    delivery_saver& saver() const { return *saver_; }
    /// True if the saver has taken the message, so that the request has to be repeated.
    bool intercept(channel_core& channel, const proto::event::reply& reply,
                   const declared_queue& declared);

    /// Answers a request with a message that could not be saved. False if there is none.
    bool answer_with_unsaved(const proto::connection& machine, reply_callback& done);

  private:
    std::shared_ptr<delivery_saver> saver_;
    std::deque<delivery> unsaved_;
    std::uint32_t message_count_ = 0; ///< of the last reply
};

} // namespace taskwire::detail
