#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/recovery/client_core.hpp>
#include <taskwire/queue_type.hpp>

namespace taskwire::detail {

/// The reply queues of a `work_queue` or of `taskwire producer --wait`, with their consumers.
///
/// A call is assigned only a queue that has a consumer. A classic queue lives on one node, so if
/// all reply queues are unavailable, a new one is declared. An earlier queue is retried for as long
/// as a call may await a reply from it. The client does not restore these consumers, because a
/// queue that does not answer would hold up its whole recovery.
///
/// Without a majority of the nodes, the declaration of a quorum queue times out. The broker still
/// records the queue when the majority is back, but does not start its replicas. So that
/// declaration is repeated under the same name until it is answered, and then the queue is deleted
/// and replaced.
/// *Source*: RabbitMQ 4.3.5, rabbit_quorum_queue.erl, start_cluster/1.
/// *Lifetimes*: the handlers are called until `stop`, and never inside a call of the owner.
/// *Thread safety*: only on the strand.
class reply_queues : public std::enable_shared_from_this<reply_queues> {
  public:
    /// What a call knows about its reply queue.
    struct address {
        std::string name;
        std::uint64_t last_call = 0;
        bool was_unavailable = false;
    };
    struct handlers {
        /// The reply is acknowledged afterwards.
        std::function<void(const delivery&)> on_reply;
        /// Called after each change, so that waiting calls can try `prepare` again.
        std::function<void()> on_change;
        /// Gets the result of each attempt to subscribe, unless that result goes to `on_lost`.
        std::function<void(const address&, const failure&)> on_attempt;
        /// Called when a queue is given up, for example because it was deleted. With `is_new`, the
        /// queue could not be set up.
        std::function<void(const address&, const failure&, bool is_new)> on_lost;
        /// May a call with this number, or a lower one, still await its reply?
        std::function<bool(std::uint64_t)> is_awaited_up_to;
    };

    reply_queues(std::shared_ptr<client_core> owner, std::string work_queue, queue_type type,
                 handlers report);

    bool is_ready() const { return current() != nullptr; }
    /// Returns `is_ready`. If that is false, it starts to set up a reply queue.
    bool prepare();
    /// The first queue is being set up, and nothing suggests an outage so far.
    bool is_starting() const { return now() < starting_until_; }
    /// The queue for a call. Needs `is_ready`.
    std::shared_ptr<const address> assign(std::uint64_t call);
    /// True if every queue has its consumer.
    bool is_complete() const;
    /// The newest call whose reply queue has become unavailable; 0 if there is none.
    std::uint64_t last_stranded_call() const { return last_stranded_call_; }
    /// Calls back with true if all replies that the broker has accepted so far have arrived.
    void check_drained(std::function<void(bool)> done);

    /// Deletes the queues that are available, and stops. The others expire.
    void close(callback<> done);
    void stop();

  private:
    struct entry;
    using entry_ptr = std::shared_ptr<entry>;

    template <class Member>
    auto deferred(Member member, entry_ptr queue);
    entry_ptr current() const;
    bool is_needed(const entry_ptr& queue) const;
    void update();
    void update_later();

    void start_attempt(const entry_ptr& queue);
    void on_channel(const entry_ptr& queue, const failure& fault);
    void on_declared(const entry_ptr& queue, const failure& fault);
    void on_subscribed(const entry_ptr& queue, const failure& fault);
    void retry_later(const entry_ptr& queue, const failure& fault);
    void on_replies(const entry_ptr& queue, const failure& fault, const delivery& first);
    void remove(const entry_ptr& queue);
    void on_removed(const entry_ptr& queue, const failure& fault);
    void forget(const entry_ptr& queue);

    std::shared_ptr<client_core> client_;
    std::string work_queue_;
    queue_type type_;
    handlers report_;
    std::vector<entry_ptr> queues_; ///< the newest is last
    std::uint64_t last_stranded_call_ = 0;
    time_point starting_until_{};
    time_point replaceable_from_{};
    asio::steady_timer timer_;
    bool is_timer_set_ = false;
    callback<> on_closed_; ///< set while closing
    bool is_stopped_ = false;
};

} // namespace taskwire::detail
