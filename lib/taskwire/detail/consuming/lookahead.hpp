#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include <taskwire/detail/consuming/call_queue.hpp>
#include <taskwire/detail/consuming/failed_deliveries.hpp>

namespace taskwire::detail {

/// The strand's side of the lookahead of a `call_queue`: it lends the threads deliveries that are
/// ready, and acknowledges those that they have finished.
///
/// Whatever depends on the consumer's waiting deliveries calls `recall` first. They are then
/// treated as if they had never been lent.
/// *Thread safety*: only on the strand.
class lookahead : public std::enable_shared_from_this<lookahead> {
  public:
    using start_rule = std::function<bool(const delivery&)>;

    static bool suits(const any_handler& handler) {
        return !handler.is_coroutine() && !handler.replies() && !handler.batching();
    }

    lookahead(consumer_core& consumer, failed_deliveries& failed, call_queue& calls,
              start_rule may_start);

    /// Call it only while a call is in progress. Its loop recalls what the threads leave.
    void top_up();
    void recall();
    /// Takes the deliveries, and acknowledges them soon.
    void on_finished(std::vector<delivery>& deliveries);
    /// Acknowledges all finished deliveries now, because the channel is about to close. If that
    /// could overtake a handler's own settlement, the close returns them to their queue instead.
    void flush();

  private:
    /// Limits on what the consumer's own limits do not count.
    static constexpr std::size_t count_max = 128;
    static constexpr std::size_t delivery_size_max = std::size_t{64} * 1024;

    bool may_lend(const delivery& message) const;
    void acknowledge(std::vector<delivery>& deliveries);

    consumer_core& consumer_;
    failed_deliveries& failed_;
    call_queue& calls_;
    start_rule may_start_;
    std::vector<delivery> lent_;                 ///< a buffer for `top_up`
    std::deque<std::vector<delivery>> finished_; ///< each has a posted acknowledgement
};

} // namespace taskwire::detail
