#include <queues/broker/queue_traits.hpp>

#include <queues/broker/queues.hpp>

#include <charconv>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

namespace taskwire::tools {

namespace {

/// Each declaration reveals one difference, and RabbitMQ compares about twenty arguments.
constexpr int declaration_count_max = 30;

/// The values to try for a property if the broker's error is cut off before the queue's value.
/// std::nullopt means that the queue lacks the property.
std::vector<std::optional<std::string>> likely_values(const std::string& name) {
    if (name == "x-queue-type")
        return {"classic", "quorum"};
    if (name == "x-overflow")
        return {std::nullopt, "reject-publish", "drop-head", "reject-publish-dlx"};
    if (name == "durable" || name == "auto_delete" || name == "x-single-active-consumer")
        return {"true", "false"};
    return {std::nullopt};
}

/// A declaration that is corrected step by step until it matches the existing queue.
class declaration {
  public:
    explicit declaration(table arguments) : arguments_(std::move(arguments)) {}

    spec::queue::declare request_for(std::string_view queue) const {
        return {.queue = queue,
                .durable = is_durable_,
                .auto_delete = is_auto_delete_,
                .arguments = arguments_.view()};
    }

    /// Adopts the existing queue's value for the property that differs, or else the next likely
    /// value. Returns false if no value is left to try.
    bool correct(const queue_difference& difference) {
        expires_ = expires_ || difference.name == "x-expires";
        if (!difference.is_cut) {
            set(difference.name, difference.value);
            return true;
        }
        const auto values = likely_values(difference.name);
        const std::size_t next = try_counts_[difference.name]++;
        if (next < values.size())
            set(difference.name, values[next]);
        return next < values.size();
    }

    /// Call this if a refusal names no difference. Drops all arguments, and tries the next queue
    /// type. Returns false if no type is left to try.
    bool simplify() {
        arguments_ = {};
        return correct({.name = "x-queue-type", .is_cut = true});
    }

    queue_traits traits(bool is_complete) const {
        const auto single = arguments_.find("x-single-active-consumer");
        const auto type = arguments_.find("x-queue-type");
        return {.is_auto_delete = is_auto_delete_,
                .expires = expires_,
                .has_single_active_consumer = single && single->as_bool().value_or(false),
                .is_quorum = type && type->as_string() == "quorum",
                .is_complete = is_complete};
    }

  private:
    void set(const std::string& name, const std::optional<std::string>& value) {
        if (name == "durable" || name == "auto_delete") {
            (name == "durable" ? is_durable_ : is_auto_delete_) = value == "true";
            return;
        }
        // A different dead-letter exchange means that another program has declared the queue. Such
        // a queue probably lacks taskwire's other arguments, too. Dropping them now avoids several
        // refusals, including the longest, whose text has the queue's name twice.
        if (name == "x-dead-letter-exchange")
            arguments_.erase("x-dead-letter-routing-key")
                .erase("x-dead-letter-strategy")
                .erase("x-overflow");
        arguments_.erase(name);
        if (!value)
            return;
        const std::string& text = *value;
        std::int64_t number = 0;
        const auto [end, fault] = std::from_chars(text.data(), text.data() + text.size(), number);
        const bool is_name =
            name == "x-dead-letter-exchange" || name == "x-dead-letter-routing-key";
        if (!is_name && fault == std::errc{} && end == text.data() + text.size())
            arguments_.append(name, number);
        else if (!is_name && (text == "true" || text == "false"))
            arguments_.append(name, text == "true");
        else
            arguments_.append(name, text);
    }

    table arguments_;
    bool is_durable_ = true;
    bool is_auto_delete_ = false;
    bool expires_ = false; // a refusal has named x-expires, with or without its value
    std::map<std::string, std::size_t> try_counts_;
};

/// True if this difference proves that the queue is not a stream. The broker compares only the
/// arguments that the queue's type supports.
/// Source: RabbitMQ, rabbit_stream_queue.erl, capabilities/0.
bool rules_out_stream(const queue_difference& difference) {
    return difference.name != "x-max-length-bytes" &&
           (difference.name != "x-queue-type" ||
            (!difference.is_cut && difference.value != "stream"));
}

asio::awaitable<side_channel> shared_channel_of(control_channel& control) {
    co_return side_channel(control);
}

} // namespace

asio::awaitable<queue_inspection>
inspect_queue(std::function<asio::awaitable<side_channel>()> open_channel, planned_queue expected,
              bool needs_all) {
    declaration next(expected.arguments());
    queue_inspection result;
    bool is_equal = false;
    bool may_overflow = false;
    for (int left = needs_all ? declaration_count_max : 1; left > 0 && !is_equal; --left) {
        try {
            const side_channel channel = co_await open_channel();
            may_overflow = refusal_may_overflow(expected.name(), channel.broker());
            const spec::queue::declare request = next.request_for(expected.name());
            co_await channel.request(request);
            is_equal = true;
            result.arguments = table(request.arguments);
            result.may_be_stream = false;
        } catch (const error& fault) {
            const bool has_overflowed = fault.code() == reply_code::internal_error && may_overflow;
            const bool lacks_connection =
                fault.code() == reply_code::not_allowed || is_login_refused(fault);
            if (!has_overflowed && !lacks_connection &&
                (is_away(fault) || !is_channel_error(fault)))
                throw;
            const auto difference =
                fault.reason() != nullptr ? parse_difference(fault.reason()->text) : std::nullopt;
            if (!difference && !has_overflowed) {
                result.obstacle = fault.code() == reply_code::access_refused
                                      ? "the user lacks the configure permission"
                                      : fault.what();
                break;
            }
            if (difference && difference->name == "x-queue-type" && difference->value == "stream")
                break;
            if (difference && rules_out_stream(*difference))
                result.may_be_stream = false;
            if (!(difference ? next.correct(*difference) : next.simplify())) {
                result.obstacle = "its name is too long for the broker's answers";
                break;
            }
        }
    }
    result.traits = next.traits(is_equal);
    co_return result;
}

asio::awaitable<queue_inspection> inspect_queue(control_channel& control, planned_queue expected) {
    return inspect_queue([&control] { return shared_channel_of(control); }, std::move(expected),
                         true);
}

} // namespace taskwire::tools
