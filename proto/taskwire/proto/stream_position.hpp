#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include <taskwire/error.hpp>
#include <taskwire/proto/event.hpp>
#include <taskwire/proto/tag_ring.hpp>
#include <taskwire/table.hpp>

namespace taskwire::proto {

/// Where a consumer of a stream begins again: behind all that is settled.
///
/// A stream keeps what was acknowledged, and remembers no consumer: each has to name its first
/// offset. RabbitMQ takes a settlement of any kind only as leave to send more.
/// *Source*: RabbitMQ 3.10 to 4.3, rabbit_stream_queue.erl, consume and settle.
class stream_position {
  public:
    /// False once it is known that the queue is no stream: then deliveries need not be told.
    bool is_possible() const { return is_possible_; }
    /// Do the deliveries so far, or the consumer's arguments, say that it is one?
    bool is_likely(table_view wanted) const { return next_ || is_certain(wanted); }
    /// Has the broker accepted an offset? It refuses one for queues of other types.
    bool is_certain(table_view wanted) const { return is_confirmed_ || wanted.find(argument); }
    /// Only the broker's answer to an offset can tell whether the queue is a stream.
    bool is_in_doubt(table_view wanted) const {
        return is_possible_ && !is_certain(wanted) && (next_ || !is_unlikely_);
    }
    /// The queue counts as no stream until a delivery has an offset.
    void assume_no_stream() { is_unlikely_ = true; }

    /// The arguments of a basic.consume that only a stream accepts.
    static table probe() { return table{{argument, "next"}}; }
    /// The outcome of that basic.consume: a reason without a code if the broker accepted it.
    void probed(const close_reason& outcome) {
        if (!outcome.code)
            is_confirmed_ = true;
        else if (refuses_offset(outcome))
            forget();
    }

    /// Tags ascend, and so do the offsets of a stream.
    void delivered(std::uint64_t tag, std::optional<std::uint64_t> offset) {
        if (!offset)
            return forget();
        unsettled_.open(tag, *offset);
        next_ = *offset + 1;
    }

    /// With `multiple` also all tags below.
    void settled(std::uint64_t tag, bool multiple) {
        while (multiple && !unsettled_.empty() && unsettled_.front()->tag < tag)
            unsettled_.close(unsettled_.front()->tag);
        unsettled_.close(tag);
    }

    /// The next basic.consume begins at the first offset that is not settled.
    void rewind() {
        if (!unsettled_.empty())
            next_ = unsettled_.front()->value;
        unsettled_.clear();
    }

    /// The queue was deleted and is declared again, so the offsets of a stream start anew.
    void restart(table_view wanted) {
        unsettled_.clear();
        if (is_likely(wanted))
            next_ = 0;
    }

    /// Returns the arguments for the next basic.consume; `wanted` are the user's. It rewinds,
    /// unless all unsettled deliveries have a tag above `last_seen_tag`: the program has yet to
    /// take those. If nothing has come yet, a consumer that began at the stream's end, which is the
    /// default, resumes from the time of its first start, so that it misses nothing.
    /// `may_retry`: after a refusal the caller asks `refused`, and begins again.
    table begin(table wanted, timestamp now, bool may_retry,
                std::uint64_t last_seen_tag = std::numeric_limits<std::uint64_t>::max()) {
        if (!unsettled_.empty() && unsettled_.front()->tag <= last_seen_tag)
            rewind();
        const auto first = wanted.find(argument);
        const bool is_at_end = !first || first->as_string() == "next";
        const bool has_position = next_ || (is_at_end && began_at_);
        is_guess_ = has_position && may_retry && is_in_doubt(wanted);
        const bool names_position = is_guess_ || is_certain(wanted);
        if (names_position && next_)
            wanted.erase(argument).append(argument, static_cast<std::int64_t>(*next_));
        else if (names_position && is_at_end && began_at_)
            wanted.erase(argument).append(argument, *began_at_);
        began_at_ = began_at_.value_or(now);
        return wanted;
    }

    /// True when a guessed offset has caused this refusal, which then does not come again: the
    /// queue is of another type. Messages that were copied there from a stream have kept their
    /// offsets. *Source*: RabbitMQ 3.10 to 4.3, rabbit_amqqueue.erl, check_consume_arguments.
    bool refused(const close_reason& why) {
        if (!is_guess_ || !refuses_offset(why))
            return false;
        forget();
        return true;
    }

  private:
    static constexpr std::string_view argument = "x-stream-offset";

    static bool refuses_offset(const close_reason& why) {
        return why.code == reply_code::precondition_failed &&
               why.text.find(argument) != std::string::npos;
    }

    void forget() {
        is_possible_ = is_confirmed_ = is_guess_ = false;
        unsettled_.clear();
        next_.reset();
    }

    tag_ring<std::uint64_t> unsettled_; ///< offsets
    std::optional<std::uint64_t> next_;
    std::optional<timestamp> began_at_;
    bool is_possible_ = true;
    bool is_unlikely_ = false;
    bool is_confirmed_ = false; ///< by a probe
    bool is_guess_ = false;     ///< the last consumer named an offset without being asked to
};

} // namespace taskwire::proto
