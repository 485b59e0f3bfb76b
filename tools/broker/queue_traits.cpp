#include <broker/queue_traits.hpp>

#include <broker/queues.hpp>

#include <charconv>
#include <cstdint>

namespace taskwire::tools {

namespace {

/// RabbitMQ compares about twenty arguments.
constexpr int declaration_count_max = 30;

/// A declaration that approaches the existing queue.
struct guess {
    table arguments;
    bool is_durable = true;
    bool is_auto_delete = false;

    void correct(const queue_difference& difference) {
        const std::string& name = difference.name;
        if (name == "durable" || name == "auto_delete") {
            (name == "durable" ? is_durable : is_auto_delete) = difference.value == "true";
            return;
        }
        arguments.erase(name);
        if (!difference.value)
            return;
        const std::string& text = *difference.value;
        std::int64_t number = 0;
        const auto [end, fault] = std::from_chars(text.data(), text.data() + text.size(), number);
        const bool is_name =
            name == "x-dead-letter-exchange" || name == "x-dead-letter-routing-key";
        if (!is_name && fault == std::errc{} && end == text.data() + text.size())
            arguments.append(name, number);
        else if (!is_name && (text == "true" || text == "false"))
            arguments.append(name, text == "true");
        else
            arguments.append(name, text);
    }

    scheduling::queue_traits traits() const {
        const auto single = arguments.find("x-single-active-consumer");
        const auto type = arguments.find("x-queue-type");
        return {.is_auto_delete = is_auto_delete,
                .expires = arguments.find("x-expires").has_value(),
                .has_single_active_consumer = single && single->as_bool().value_or(false),
                .is_quorum = type && type->as_string() == "quorum"};
    }
};

/// The broker compares these first. Source: RabbitMQ, rabbit_amqqueue.erl, assert_equivalence/5.
/// Quorum queues, which are always durable, compare some other arguments before x-expires.
bool precedes_expiry(std::string_view name) {
    return name == "durable" || name == "auto_delete" || name.starts_with("x-dead-letter-");
}

} // namespace

std::optional<queue_difference> parse_difference(std::string_view refusal) {
    constexpr std::string_view before_name = "inequivalent arg '";
    constexpr std::string_view before_value = " but current is ";
    const std::size_t name_at = refusal.find(before_name);
    const std::size_t value_at = refusal.rfind(before_value);
    if (name_at == std::string_view::npos || value_at == std::string_view::npos)
        return std::nullopt;
    const std::string_view name = refusal.substr(name_at + before_name.size());
    queue_difference result{std::string(name.substr(0, name.find('\'')))};
    std::string_view value = refusal.substr(value_at + before_value.size());
    if (value == "none")
        return result;
    if (value.starts_with("the value "))
        value = value.substr(0, value.rfind(" of type '"));
    const std::size_t quote_at = value.find('\'');
    if (quote_at == std::string_view::npos || !value.substr(quote_at + 1).ends_with('\''))
        return std::nullopt;
    result.value = value.substr(quote_at + 1, value.size() - quote_at - 2);
    return result;
}

asio::awaitable<scheduling::queue_traits> inspect_queue(client on, planned_queue expected,
                                                        bool needs_all) {
    guess known{expected.arguments()};
    for (int left = declaration_count_max; left > 0; --left) {
        const channel temporary = co_await on.open_channel();
        const spec::queue::declare request{.queue = expected.name(),
                                           .durable = known.is_durable,
                                           .auto_delete = known.is_auto_delete,
                                           .arguments = known.arguments.view()};
        std::optional<queue_difference> difference;
        try {
            co_await temporary.request(request);
            co_await temporary.close();
        } catch (const error& fault) {
            if (is_away(fault) || !is_channel_error(fault))
                throw;
            if (fault.reason() != nullptr)
                difference = parse_difference(fault.reason()->text);
        }
        if (!difference)
            break;
        known.correct(*difference);
        if (!needs_all && (known.is_auto_delete || !precedes_expiry(difference->name)))
            break;
    }
    co_return known.traits();
}

} // namespace taskwire::tools
