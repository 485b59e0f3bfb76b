// An observer that makes OpenTelemetry spans, by version 1.46 of the semantic conventions for
// RabbitMQ. It needs only OpenTelemetry's API headers. Copy it into your project;
// opentelemetry_relay.cpp uses it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <opentelemetry/trace/context.h>
#include <opentelemetry/trace/propagation/http_trace_context.h>
#include <opentelemetry/trace/scope.h>
#include <opentelemetry/trace/tracer.h>

#include <taskwire/observer.hpp>

namespace tracing {

namespace otel = opentelemetry;
using span_ptr = otel::nostd::shared_ptr<otel::trace::Span>;
using tracer_ptr = otel::nostd::shared_ptr<otel::trace::Tracer>;
using attribute_list =
    std::vector<std::pair<otel::nostd::string_view, otel::common::AttributeValue>>;
using link_list = std::vector<std::pair<otel::trace::SpanContext, attribute_list>>;

inline otel::nostd::string_view to_otel(std::string_view text) {
    return {text.data(), text.size()};
}

/// Lets a propagator read a message's headers, and collects those that it writes.
struct header_carrier : otel::context::propagation::TextMapCarrier {
    otel::nostd::string_view Get(otel::nostd::string_view name) const noexcept override {
        return to_otel(received.get<std::string_view>({name.data(), name.size()}).value_or(""));
    }
    void Set(otel::nostd::string_view name, otel::nostd::string_view value) noexcept override {
        written.emplace(name, value);
    }

    taskwire::table_view received;
    std::map<std::string, std::string> written;
};

/// The result is invalid if the headers carry no context.
inline otel::trace::SpanContext context_in(taskwire::table_view headers) {
    header_carrier carrier;
    carrier.received = headers;
    otel::context::Context empty;
    const auto extracted = otel::trace::propagation::HttpTraceContext{}.Extract(carrier, empty);
    return otel::trace::GetSpan(extracted)->GetContext();
}

inline void inject(const span_ptr& span, taskwire::observed_publish& message) {
    header_carrier carrier;
    otel::context::Context empty;
    otel::trace::propagation::HttpTraceContext{}.Inject(carrier, otel::trace::SetSpan(empty, span));
    for (const auto& [name, value] : carrier.written)
        message.set_header(name, value);
}

/// Returns "exchange:key:queue" without its empty parts, and without a queue that equals the key.
inline std::string destination_of(std::string_view exchange, std::string_view key,
                                  std::string_view queue = {}) {
    std::string name;
    for (const auto part : {exchange, key, queue == key ? std::string_view{} : queue})
        if (!part.empty())
            name.append(name.empty() ? "" : ":").append(part);
    return name.empty() ? "amq.default" : name;
}

inline attribute_list attributes_of(std::string_view key,
                                    const taskwire::spec::basic::properties& properties) {
    attribute_list result;
    if (!key.empty())
        result.emplace_back("rabbitmq.destination.routing_key", to_otel(key));
    if (properties.message_id)
        result.emplace_back("messaging.message.id", to_otel(*properties.message_id));
    if (properties.correlation_id)
        result.emplace_back("messaging.message.conversation_id",
                            to_otel(*properties.correlation_id));
    return result;
}

/// A name that the broker has generated stays out of the span's name, which must be of low
/// cardinality.
inline span_ptr start_span(otel::trace::Tracer& tracer, const char* operation,
                           const std::string& destination, attribute_list attributes,
                           const link_list& links, const otel::trace::StartSpanOptions& options) {
    attributes.emplace_back("messaging.system.name", "rabbitmq");
    attributes.emplace_back("messaging.operation.name", operation);
    attributes.emplace_back("messaging.operation.type", operation);
    attributes.emplace_back("messaging.destination.name", to_otel(destination));
    const bool is_generated = destination.find("amq.gen-") != std::string::npos ||
                              destination.starts_with("amq.rabbitmq.reply-to");
    const std::string name = is_generated ? operation : operation + (" " + destination);
    return tracer.StartSpan(name, attributes, links, options);
}

inline void set_error(otel::trace::Span& span, std::string_view type, std::string_view text) {
    span.SetAttribute("error.type", to_otel(type));
    span.SetStatus(otel::trace::StatusCode::kError, to_otel(text));
}

/// The span is a child of the caller's active span. If the program has put another trace's context
/// into the message, that context stays, and the span links to it. Without an active span, that
/// context is also its parent.
inline taskwire::publish_observation trace_publish(otel::trace::Tracer& tracer,
                                                   taskwire::observed_publish& message) {
    const auto& method = message.method();
    const auto carried = context_in(message.headers());
    const auto active = otel::trace::Tracer::GetCurrentSpan()->GetContext();
    link_list links;
    if (carried.IsValid() && carried.trace_id() != active.trace_id())
        links.emplace_back(carried, attribute_list{});
    otel::trace::StartSpanOptions options;
    if (carried.IsValid() && !active.IsValid())
        options.parent = carried;
    options.kind =
        links.empty() ? otel::trace::SpanKind::kProducer : otel::trace::SpanKind::kClient;
    auto span = start_span(tracer, "send", destination_of(method.exchange, method.routing_key),
                           attributes_of(method.routing_key, message.properties()), links, options);
    if (links.empty())
        inject(span, message);
    return [span](const taskwire::publish_outcome& outcome) {
        if (outcome.code())
            set_error(*span, to_string(outcome.status()), outcome.text());
        span->End();
    };
}

/// The spans of the coroutine handlers that are running, by their deliveries.
struct coroutine_spans {
    using key = std::pair<std::uint64_t, std::uint64_t>;
    static key key_of(taskwire::delivery_id id) { return {id.channel.epoch, id.delivery_tag}; }

    static inline std::mutex mutex;
    static inline std::map<key, span_ptr> spans;
};

/// Calls a function with the span of a coroutine handler as the active one:
///
///     co_await tracing::in_span_of(order, [&] { return publisher.publish(method, {}, body); });
template <class Function>
auto in_span_of(const taskwire::delivery& message, const Function& function) {
    std::unique_lock lock{coroutine_spans::mutex};
    const auto found = coroutine_spans::spans.find(coroutine_spans::key_of(message));
    const otel::trace::Scope scope{found != coroutine_spans::spans.end()
                                       ? found->second
                                       : otel::trace::Tracer::GetCurrentSpan()};
    lock.unlock();
    return function();
}

/// The span of one message is a child of the span that sent it. That of a batch has only links.
inline span_ptr start_process_span(otel::trace::Tracer& tracer,
                                   const taskwire::observed_handler& call) {
    const bool is_batch = call.deliveries.size() != 1;
    otel::trace::StartSpanOptions options;
    options.kind = otel::trace::SpanKind::kConsumer;
    options.parent = otel::context::Context{otel::trace::kIsRootSpanKey, true};
    std::string destination{call.queue};
    attribute_list attributes;
    link_list links;
    for (const auto& message : call.deliveries) {
        auto details = attributes_of(message.routing_key(), message.properties());
        details.emplace_back("rabbitmq.message.delivery_tag",
                             static_cast<std::int64_t>(message.delivery_tag()));
        const auto sender = context_in(message.headers());
        if (sender.IsValid())
            links.emplace_back(sender, is_batch ? details : attribute_list{});
        if (is_batch)
            continue;
        if (sender.IsValid())
            options.parent = sender;
        destination = destination_of(message.exchange(), message.routing_key(), call.queue);
        attributes = std::move(details);
    }
    if (is_batch)
        attributes.emplace_back("messaging.batch.message_count",
                                static_cast<std::int64_t>(call.deliveries.size()));
    return start_span(tracer, "process", destination, std::move(attributes), links, options);
}

inline void end_process_span(otel::trace::Span& span, const std::exception_ptr& thrown) {
    try {
        if (thrown)
            std::rethrow_exception(thrown);
    } catch (const std::exception& error) {
        set_error(span, "_OTHER", error.what());
    } catch (...) {
        set_error(span, "_OTHER", "");
    }
    span.End();
}

/// The span is active while a function runs. The active span is thread-local, and coroutines share
/// their thread, so a coroutine's span is kept for `in_span_of` instead.
inline taskwire::handler_observation trace_handler(otel::trace::Tracer& tracer,
                                                   const taskwire::observed_handler& call) {
    auto span = start_process_span(tracer, call);
    if (!call.is_coroutine)
        return [span, scope = otel::trace::Scope{span}](const std::exception_ptr& thrown) {
            end_process_span(*span, thrown);
        };
    std::vector<coroutine_spans::key> keys;
    const std::scoped_lock lock{coroutine_spans::mutex};
    for (const auto& message : call.deliveries)
        coroutine_spans::spans[keys.emplace_back(coroutine_spans::key_of(message))] = span;
    return [span, keys](const std::exception_ptr& thrown) {
        end_process_span(*span, thrown);
        const std::scoped_lock end_lock{coroutine_spans::mutex};
        for (const auto& key : keys)
            coroutine_spans::spans.erase(key);
    };
}

/// Assign the result to `client_options::observer`.
inline taskwire::observer make_observer(const tracer_ptr& tracer) {
    return {.on_publish =
                [tracer](taskwire::observed_publish& message) {
                    return trace_publish(*tracer, message);
                },
            .on_handler =
                [tracer](const taskwire::observed_handler& call) {
                    return trace_handler(*tracer, call);
                }};
}

} // namespace tracing
