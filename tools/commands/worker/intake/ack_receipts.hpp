#pragma once

#include <commands/worker/intake/delivery_sink.hpp>
#include <commands/worker/work_queue.hpp>

#include <cstddef>
#include <cstdint>
#include <map>

namespace taskwire::tools::worker {

/// Makes sure that the broker has the last acknowledgements of each channel. The proof, called a
/// receipt, is the answer to a later request on the same channel. A channel that could lose
/// acknowledgements by closing (see proto::pending_settlements) stays open until its next barrier:
/// a cancel or a fetch, which makes the broker wait for the queue's commit. At the worker's exit,
/// collect() asks for the receipts that are still due. The library's close is not enough here:
/// beside another consumer only a basic.get proves the commit, and a close cannot hand back the
/// task that this fetches.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class ack_receipts {
  public:
    ack_receipts(connections& pool, const work_queues& queues, const scheduling::scheduler& tasks)
        : pool_(pool), queues_(queues), tasks_(tasks) {}

    /// `count` is the number of settlements into which the broker splits this ack or nack.
    void on_settled(const scheduling::origin& origin, const consumer& source,
                    proto::channel_id channel_id, std::size_t count, bool requeues);
    void on_barrier(const scheduling::origin& origin);
    void forget(const scheduling::origin& origin);
    void on_channel_lost(proto::channel_id channel_id) { channels_.erase(channel_id.epoch); }
    void on_disconnected();

    bool is_any_due() const;
    /// Asks for all receipts that are due, and returns false if an acknowledgement may be lost.
    /// Asking can fetch a task, which goes to `sink`.
    asio::awaitable<bool> collect(const delivery_sink& sink);

  private:
    struct used_channel {
        scheduling::origin origin;
        std::size_t count = 0;         // settlements sent on the channel
        std::size_t barrier_count = 0; // the value of `count` at the last barrier
        bool may_hold_back = false;
        consumer source = {}; // set if a receipt is due
        bool is_asking = false;
    };

    void ask_early(std::uint64_t epoch);
    asio::awaitable<bool> ask(used_channel used, const delivery_sink& sink);
    asio::awaitable<bool> await_no_consumer(std::size_t queue);

    connections& pool_;
    const work_queues& queues_;
    const scheduling::scheduler& tasks_;
    std::map<std::uint64_t, used_channel> channels_; // by channel_id::epoch
    std::size_t awaited_count_ = 0;
    bool is_in_doubt_ = false;
};

} // namespace taskwire::tools::worker
