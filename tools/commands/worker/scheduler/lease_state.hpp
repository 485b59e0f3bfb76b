#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

namespace taskwire::tools::scheduling {

/// What the holder of a lease does next.
enum class lease_step {
    publish, // the copy of the next turn: begin_turn()
    look,    // take the oldest copy out of the queue: on_oldest()
    replace, // the queue cannot be relied on: declare another, on_failure() if that fails
    remove,  // the queues before the present one: on_removed()
    wait,    // until renew_at(): on_due()
    lose,    // a copy has gone back to the task's own queue, or is about to
};

/// The rules by which the copy of a running task is kept in a lease queue. The broker gives a copy
/// back to the task's own queue when `time` has passed, so that the task outlives its worker. The
/// holder renews the lease in time: it publishes a copy with the next turn's number, and when that
/// is confirmed it takes out the oldest one. If that is the last turn's, the broker has given
/// nothing back. So there is always a confirmed copy, and only one that can go back.
///
/// Whoever takes a copy that has gone back deletes the lease queue. If the queue is gone earlier
/// than a copy can go back, somebody else has deleted it, with the only copy: then the task needs
/// another. A clock decides that, ours, which begins before the broker's.
/// *Thread safety*: none. No I/O: it is told what the broker says.
class lease_state {
  public:
    using clock = std::chrono::steady_clock;

    explicit lease_state(std::chrono::milliseconds time) : time_(time) {}

    /// A copy is about to be published; returns the number of its turn.
    std::uint64_t begin_turn(clock::time_point now);
    lease_step on_published(bool is_confirmed, clock::time_point now);
    /// `turn`: of the copy that was the oldest; nothing if the queue was empty. The copy must be
    /// acknowledged if the answer is `wait`; otherwise it stays in the queue.
    lease_step on_oldest(std::optional<std::uint64_t> turn, clock::time_point now);
    lease_step on_removed(clock::time_point now);
    lease_step on_due(clock::time_point now) const;
    /// The broker cannot be asked, or has refused something else than a copy.
    lease_step on_failure(clock::time_point now);

    /// True if a copy with this number is the one that the last turn has left.
    bool is_last_turn(std::uint64_t turn) const { return turn <= last_turn(); }
    /// 0 if no copy is held.
    std::uint64_t last_turn() const { return held_ ? held_->turn : 0; }
    /// Long ago if no copy is held.
    clock::time_point renew_at() const {
        return held_ ? held_->sent_at + time_ / 3 : clock::time_point{};
    }

  private:
    struct copy {
        std::uint64_t turn = 0;
        clock::time_point sent_at;
    };

    bool may_have_gone_back(clock::time_point sent_at, clock::time_point now) const {
        return now >= sent_at + time_;
    }

    std::chrono::milliseconds time_;
    std::uint64_t turn_ = 0;
    std::optional<copy> sent_; // and not yet known to be the only one
    std::optional<copy> held_; // the last turn's
    /// When the oldest copy was sent that may be in one of the queues before.
    std::optional<clock::time_point> left_since_;
};

} // namespace taskwire::tools::scheduling
