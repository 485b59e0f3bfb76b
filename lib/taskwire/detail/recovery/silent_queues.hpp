#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <taskwire/proto/event.hpp>
#include <taskwire/proto/recovery.hpp>
#include <taskwire/spec.gen.hpp>

namespace taskwire::detail {

/// What the recovery of one connection knows about queues that do not answer. It has no I/O.
///
/// A request to a durable classic queue on a crashed node blocks its channel for 60 s. A slow
/// broker looks the same, and there the queue may not exist yet. So a silent declaration is never
/// skipped. It is repeated with no-wait, which creates a missing queue but does not contact an
/// existing one. A silent consumer becomes *overdue*: recovery goes on, and a late answer counts.
/// *Source*: RabbitMQ 4.3, rabbit_amqqueue.erl, with/4; rabbit_channel.erl, maybe_stat/2.
class silent_queues {
  public:
    using consumer_id = std::uint64_t;

    /// A request without an answer after this time is silent.
    static constexpr std::chrono::milliseconds answer_time{2'000};

    /// True unless the declaration shows another kind of queue. If a replicated queue is silent,
    /// the host may be at fault.
    static bool may_be_silent(const std::optional<spec::queue::declare>& method) {
        return !method ||
               (method->durable && !method->exclusive && !method->auto_delete &&
                !method->queue.empty() &&
                method->arguments.get<std::string_view>("x-queue-type").value_or("classic") ==
                    "classic");
    }

    /// A silent queue gets twice the time of one that refuses: its node has crashed, and the
    /// machine may have to reboot.
    static bool may_wait(const proto::recovery_action::replay& replay,
                         const proto::recovery_options& options, duration outage) {
        return !replay.is_last || std::chrono::floor<std::chrono::milliseconds>(outage) / 2 <
                                      options.retry_refused_for;
    }

    /// The connection is lost. If it was not restored, the next one avoids its silent declaration.
    void reset(bool was_established) {
        const bool is_inherited = has_blocked_channel_ && !was_established;
        *this = {};
        uses_no_wait_ = is_inherited;
    }

    void on_silent_declaration() { has_blocked_channel_ = uses_no_wait_ = true; }
    bool uses_no_wait() const { return uses_no_wait_; }

    void on_starting(consumer_id consumer, proto::channel_id channel) {
        starting_.insert(consumer);
        channels_[consumer] = channel;
    }
    /// True if the consumer was overdue.
    bool on_answer(consumer_id consumer) {
        starting_.erase(consumer);
        return overdue_.erase(consumer) != 0;
    }
    bool has_starting() const { return !starting_.empty(); }
    /// Consumers that start one by one must not add up their waits.
    std::chrono::milliseconds consumer_answer_time(bool is_one_by_one) const {
        return is_one_by_one && !overdue_.empty() ? answer_time / 10 : answer_time;
    }
    /// Makes the starting consumers overdue, and returns their number.
    std::size_t stop_waiting() {
        overdue_.insert(starting_.begin(), starting_.end());
        return std::exchange(starting_, {}).size();
    }
    const std::set<consumer_id>& overdue() const { return overdue_; }
    /// The channel of the consumer's last attempt; channel 0 if there was none.
    proto::channel_id last_channel(consumer_id consumer) const {
        const auto found = channels_.find(consumer);
        return found == channels_.end() ? proto::channel_id{} : found->second;
    }

  private:
    bool has_blocked_channel_ = false;
    bool uses_no_wait_ = false;
    std::set<consumer_id> starting_;
    std::set<consumer_id> overdue_;
    std::map<consumer_id, proto::channel_id> channels_;
};

} // namespace taskwire::detail
