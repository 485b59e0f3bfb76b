#include <taskwire/detail/calls/task_request.hpp>

#include <algorithm>

#include <taskwire/detail/task_format/headers.hpp>
#include <taskwire/detail/task_format/task_delay.hpp>

namespace taskwire::detail {

task_request::task_request(kind operation_kind, std::string_view bytes, const task_options& options)
    : operation(operation_kind),
      body(bytes),
      id(options.id),
      type(options.type),
      content_type(options.content_type),
      headers(options.headers),
      start{options.delay, options.at},
      ttl(options.ttl),
      timeout(options.timeout),
      priority(options.priority) {
    // A start in the past is due. Clamping keeps the arithmetic on it in range.
    if (start.delay)
        start.delay = std::max(*start.delay, std::chrono::milliseconds::zero());
    if (start.at)
        start.at = std::max(*start.at, std::chrono::system_clock::time_point{});
}

void task_request::observe(const records& client, std::string_view queue) {
    if (!client.on_publish)
        return;
    const spec::basic::publish method{.routing_key = queue};
    spec::basic::properties properties{.priority = priority};
    if (!id.empty())
        properties.message_id = id;
    if (!type.empty())
        properties.type = type;
    if (!content_type.empty())
        properties.content_type = content_type;
    if (!headers.empty())
        properties.headers = headers.view();
    observed_publish observed{method, properties, body};
    observation = begin_publish(client, observed);
    if (observed.is_changed())
        headers = observed.headers();
}

failure task_request::check() const {
    constexpr std::chrono::years delay_max{100};
    const auto invalid = [](const char* text) {
        return failure_with(make_error_code(std::errc::invalid_argument), text);
    };
    if (start.delay && start.at)
        return invalid("give a task either `delay` or `at`");
    if (start.delay > delay_max || start.at > std::chrono::system_clock::now() + delay_max)
        return invalid("a task's start must be within a hundred years");
    if (ttl && start.is_given())
        return invalid("a delayed task would lose its `ttl`; omit one of them");
    if (ttl && (ttl->count() <= 0 || *ttl > task_format::ttl_max))
        return invalid("a task's `ttl` must be from 1 ms to ten years; omit it for no expiry");
    if (timeout && timeout->count() <= 0)
        return invalid("a task's `timeout` must be positive; for none, give milliseconds::max()");
    // The broker would close the channel, and fail the other tasks in flight.
    for (const auto name : {task_format::cc_header, task_format::bcc_header})
        if (const auto keys = headers.find(name); keys && !keys->as_array())
            return invalid(
                "RabbitMQ routes by the headers CC and BCC; use another name, or an array");
    return {};
}

std::chrono::milliseconds task_request::timeout_or(std::chrono::milliseconds fallback) const {
    using std::chrono::milliseconds;
    if (timeout || operation != kind::call)
        return timeout.value_or(fallback);
    auto delay = start.delay.value_or(milliseconds::zero());
    if (start.at)
        delay = std::max(
            delay, std::chrono::ceil<milliseconds>(*start.at - std::chrono::system_clock::now()));
    return delay + std::min(fallback, milliseconds::max() - delay);
}

outgoing task_request::build(task_format::message_builder& builder, std::string_view reply_to,
                             std::string_view correlation_id) const {
    task_format::task_overrides overrides{.properties = {.priority = priority, .message_id = id},
                                          .routing_key = {},
                                          .start = start,
                                          .has_any = true};
    if (ttl)
        overrides.properties.expiration = *ttl;
    if (!type.empty())
        overrides.properties.type = type;
    if (!content_type.empty())
        overrides.properties.content_type = content_type;
    table call_headers;
    if (operation == kind::call) {
        call_headers = headers;
        call_headers.erase(task_format::call_timeout_header); // a forwarded task may have one
        if (timeout && *timeout != std::chrono::milliseconds::max())
            call_headers.append(task_format::call_timeout_header, std::int64_t{timeout->count()});
        overrides.properties.reply_to = reply_to;
        overrides.properties.correlation_id = correlation_id;
    }
    if (const table& sent = operation == kind::call ? call_headers : headers; !sent.empty())
        overrides.properties.headers = sent.view();
    const auto message =
        builder.build({.body = body, .overrides = &overrides}, std::chrono::system_clock::now());
    return {message.method, message.properties, offered_body{body}};
}

} // namespace taskwire::detail
