#pragma once

#include <commands/bench/options.hpp>
#include <commands/bench/stamp.hpp>
#include <commands/bench/verifier.hpp>
#include <common/console/log_histogram.hpp>

#include <taskwire/message.hpp>
#include <taskwire/publish_outcome.hpp>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace taskwire::tools::bench {

/// Counts since the run began.
struct load_counts {
    std::uint64_t sent = 0;
    std::uint64_t confirmed = 0;
    std::uint64_t nacked = 0;
    std::uint64_t unknown = 0;  // no answer, or never sent
    std::uint64_t consumed = 0; // acknowledged
    std::uint64_t failed = 0;   // tasks of mode exec
    std::uint64_t overdue = 0;  // not sent, although due before the end

    std::uint64_t unconfirmed() const { return nacked + unknown; }
    /// Confirmed, but not (yet) consumed. Unknown messages may be consumed, too.
    std::uint64_t unconsumed() const { return confirmed - std::min(consumed, confirmed); }
    std::uint64_t outstanding() const { return sent - confirmed - unconfirmed(); }
};

/// What all producers and consumers of a run share: the counts, the latencies, and the wish to
/// stop. Its size does not depend on the number of messages.
/// *Thread safety*: none; everything on the strand.
class load {
  public:
    using clock = stamp::clock;
    enum class goal { everything, consuming, nothing };

    struct handlers {
        /// Everything is published and consumed.
        std::function<void()> notify;
        /// In mode roundtrip: a message of that producer has arrived, or will not arrive.
        std::function<void(std::size_t producer, std::uint64_t sequence)> arrived;
        /// `complain`: the first message that is not confirmed; `give_up`: too many of them.
        std::function<void(const publish_outcome& outcome)> complain;
        std::function<void()> give_up;
    };

    load(const bench_options& of, std::string queue_name, handlers tell);

    /// The stamp for the next message's body.
    stamp begin_message(std::size_t producer, std::uint64_t sequence, clock::time_point due);
    void on_outcome(const stamp& message, const publish_outcome& outcome);
    /// Before and after the work on a message. Latencies count only while `is_measuring`.
    void on_delivery(std::size_t consumer, const delivery& message);
    void on_consumed(const delivery& message);

    /// True if all confirmed messages are consumed, as far as the counts tell.
    bool is_all_consumed() const;
    void begin_measuring();

    const bench_options& options;
    const std::string queue;
    load_counts counts;
    log_histogram confirm_ns; // from due to confirmed
    log_histogram consume_ns; // from due to delivered; to done in mode exec
    log_histogram process_ns; // of mode exec
    std::optional<verifier> check;
    clock::time_point last_confirm; // here and below: while it was measured
    clock::time_point last_consumed;
    std::uint64_t running_processes = 0;
    bool is_measuring = false;
    bool is_blocked = false;   // the broker takes no messages
    bool is_published = false; // nothing more will be confirmed
    goal wanted = goal::everything;

  private:
    std::optional<stamp> stamp_of(const delivery& message) const;

    handlers tell_;
    std::uint32_t run_;
    std::uint64_t remembered_ = 0; // unconfirmed messages
};

} // namespace taskwire::tools::bench
