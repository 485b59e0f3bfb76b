#pragma once

#include <cstdint>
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
    bool is_likely(table_view wanted) const { return next_ || wanted.find(argument); }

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

    /// Returns the arguments for the next basic.consume; `wanted` are the user's. What was not
    /// settled comes again. If nothing has come yet, a consumer that began at the stream's end
    /// begins at the time of then: it must not miss what was published while it was away.
    /// `may_retry`: after a refusal the caller asks `refused`, and begins again.
    table begin(table wanted, timestamp now, bool may_retry) {
        if (!unsettled_.empty())
            next_ = unsettled_.front()->value;
        unsettled_.clear();
        const auto first = wanted.find(argument);
        const bool is_at_end = first && first->as_string() == "next";
        is_guess_ = next_ && !first && may_retry;
        if (next_ && (first || may_retry))
            wanted.erase(argument).append(argument, static_cast<std::int64_t>(*next_));
        else if (is_at_end && began_at_)
            wanted.erase(argument).append(argument, *began_at_);
        else if (is_at_end)
            began_at_ = now;
        return wanted;
    }

    /// Messages that were copied from a stream to a queue of another type have kept their offsets.
    /// True when that has caused this refusal, which then does not come again.
    /// *Source*: RabbitMQ 3.10 to 4.3, rabbit_amqqueue.erl, check_consume_arguments.
    bool refused(const close_reason& why) {
        if (!is_guess_ || why.code != reply_code::precondition_failed ||
            why.text.find("invalid arg 'x-stream-offset'") == std::string::npos)
            return false;
        forget();
        return true;
    }

  private:
    static constexpr std::string_view argument = "x-stream-offset";

    void forget() {
        is_possible_ = is_guess_ = false;
        unsettled_.clear();
        next_.reset();
    }

    tag_ring<std::uint64_t> unsettled_; ///< offsets
    std::optional<std::uint64_t> next_;
    std::optional<timestamp> began_at_;
    bool is_possible_ = true;
    bool is_guess_ = false; ///< the last consumer named an offset without being asked to
};

} // namespace taskwire::proto
