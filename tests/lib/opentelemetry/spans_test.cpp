#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <stdexcept>

#include <asio/redirect_error.hpp>
#include <asio/steady_timer.hpp>
#include <opentelemetry/exporters/memory/in_memory_span_exporter.h>
#include <opentelemetry/sdk/trace/simple_processor_factory.h>
#include <opentelemetry/sdk/trace/tracer_provider_factory.h>

#include <examples/opentelemetry.hpp>
#include <taskwire/taskwire.hpp>

/// The spans of lib/examples/opentelemetry.hpp, in OpenTelemetry's SDK, on the broker of AMQP_URL.
namespace taskwire::test {
namespace {

namespace otel = opentelemetry;
using span_data = otel::sdk::trace::SpanData;

template <class Value = std::string>
Value attribute(const span_data& span, const std::string& name) {
    return otel::nostd::get<Value>(span.GetAttributes().at(name));
}

void check_parent(const span_data& child, const span_data& parent) {
    CHECK((child.GetTraceId() == parent.GetTraceId()));
    CHECK((child.GetParentSpanId() == parent.GetSpanId()));
}

/// An SDK that keeps its spans, and a traced client with a queue that is bound to amq.direct.
struct traced_site {
    traced_site() {
        auto exporter = std::make_unique<otel::exporter::memory::InMemorySpanExporter>();
        exported = exporter->GetData();
        provider = otel::sdk::trace::TracerProviderFactory::Create(
            otel::sdk::trace::SimpleSpanProcessorFactory::Create(std::move(exporter)));
        tracer = provider->GetTracer("test");
        const char* const url = std::getenv("AMQP_URL");
        REQUIRE(url != nullptr);
        options = client_options::from_uri(url);
        options.observer = tracing::make_observer(tracer);
        sender = blocking::client{options};
        sender.request(spec::queue::delete_{.queue = queue});
        sender.request(spec::queue::declare{.queue = queue});
        sender.request(
            spec::queue::bind{.queue = queue, .exchange = "amq.direct", .routing_key = "traced"});
    }
    ~traced_site() { sender.request(spec::queue::delete_{.queue = queue}); }

    void send(std::string_view id) const {
        const spec::basic::publish method{.exchange = "amq.direct", .routing_key = "traced"};
        REQUIRE(sender.open_publisher().publish(method, {.message_id = id}, id).confirmed());
    }

    /// The ended span of that name; if an id is given, the one for that message.
    const span_data& span(std::string_view name, std::string_view id = {}) {
        for (auto& each : exported->GetSpans())
            spans.push_back(std::move(each));
        const auto matches = [&](const auto& each) {
            return each->GetName() == tracing::to_otel(name) &&
                   (id.empty() || attribute(*each, "messaging.message.id") == id);
        };
        REQUIRE_MESSAGE(std::ranges::count_if(spans, matches) == 1, name, " ", id);
        return **std::ranges::find_if(spans, matches);
    }

    const std::string queue = "traced-orders";
    std::shared_ptr<otel::exporter::memory::InMemorySpanData> exported;
    std::unique_ptr<otel::sdk::trace::TracerProvider> provider;
    tracing::tracer_ptr tracer;
    client_options options;
    blocking::client sender;
    std::vector<std::unique_ptr<span_data>> spans;
};

constexpr spec::basic::publish onward{.routing_key = "traced-nowhere", .mandatory = false};
constexpr auto sent_name = "send amq.direct:traced";
constexpr auto handled_name = "process amq.direct:traced:traced-orders";
constexpr auto onward_name = "send traced-nowhere";

TEST_CASE_FIXTURE(traced_site,
                  "a trace runs from a publish through a handler to the next publish") {
    const auto request = tracer->StartSpan("request");
    {
        const otel::trace::Scope scope{request};
        send("one");
    }
    request->End();
    sender.open_consumer(queue).run([&](const delivery&) {
        CHECK(sender.open_publisher().publish(onward, {}, "").confirmed());
        sender.request_stop();
    });
    CHECK_FALSE(otel::trace::Tracer::GetCurrentSpan()->GetContext().IsValid());

    const auto& sent = span(sent_name);
    const auto& handled = span(handled_name);
    check_parent(sent, span("request"));
    check_parent(handled, sent);
    check_parent(span(onward_name), handled);
    CHECK(sent.GetSpanKind() == otel::trace::SpanKind::kProducer);
    CHECK(handled.GetSpanKind() == otel::trace::SpanKind::kConsumer);
    CHECK(attribute(sent, "messaging.operation.type") == "send");
    CHECK(attribute(sent, "messaging.destination.name") == "amq.direct:traced");
    CHECK(attribute(handled, "messaging.operation.type") == "process");
    CHECK(attribute<std::int64_t>(handled, "rabbitmq.message.delivery_tag") == 1);
    for (const auto* each : {&sent, &handled}) {
        CHECK(attribute(*each, "messaging.system.name") == "rabbitmq");
        CHECK(attribute(*each, "rabbitmq.destination.routing_key") == "traced");
        CHECK(attribute(*each, "messaging.message.id") == "one");
        CHECK(each->GetStatus() == otel::trace::StatusCode::kUnset);
    }
}

/// Each handler is suspended until both have started, and only then publishes.
asio::awaitable<void> relay_two(client_options options, std::string queue) {
    const auto executor = co_await asio::this_coro::executor;
    const auto owner = co_await client::open(executor, options);
    const auto output = co_await owner.open_publisher();
    const auto source = co_await owner.open_consumer(queue);
    asio::steady_timer both_started{executor, asio::steady_timer::time_point::max()};
    int started_count = 0;
    const auto handler = [&](const delivery& order) -> asio::awaitable<void> {
        if (++started_count == 2) {
            both_started.expires_at({});
            source.drain(asio::detached);
        }
        std::error_code cancelled;
        co_await both_started.async_wait(asio::redirect_error(asio::use_awaitable, cancelled));
        CHECK_FALSE(otel::trace::Tracer::GetCurrentSpan()->GetContext().IsValid());
        co_await tracing::in_span_of(
            order, [&] { return output.publish(onward, {.message_id = order.body()}, ""); });
    };
    co_await source.run(handler, {.concurrency = 2});
}

TEST_CASE_FIXTURE(traced_site, "coroutines that interleave keep their own parents") {
    send("one");
    send("two");
    asio::io_context io;
    asio::co_spawn(io, relay_two(options, queue), [](const std::exception_ptr& thrown) {
        if (thrown)
            std::rethrow_exception(thrown);
    });
    io.run();
    for (const auto* id : {"one", "two"}) {
        check_parent(span(handled_name, id), span(sent_name, id));
        check_parent(span(onward_name, id), span(handled_name, id));
    }
    CHECK(tracing::coroutine_spans::spans.empty());
}

TEST_CASE_FIXTURE(traced_site, "a batch has links instead of a parent") {
    std::vector<delivery> batch;
    for (const auto* id : {"one", "two"}) {
        send(id);
        batch.push_back(sender.request(spec::basic::get{queue, true}).message);
    }
    options.observer.on_handler({batch, queue}).end(nullptr);
    const auto& handled = span("process traced-orders");
    CHECK_FALSE(handled.GetParentSpanId().IsValid());
    CHECK(attribute<std::int64_t>(handled, "messaging.batch.message_count") == 2);
    const auto& links = handled.GetLinks();
    REQUIRE(links.size() == 2);
    CHECK((links[0].GetSpanContext().span_id() == span(sent_name, "one").GetSpanId()));
    CHECK((links[1].GetSpanContext().span_id() == span(sent_name, "two").GetSpanId()));
}

TEST_CASE_FIXTURE(traced_site, "a message keeps the context of another trace") {
    const table own{{"traceparent", "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01"}};
    REQUIRE(sender.open_publisher()
                .publish({.routing_key = queue, .mandatory = false}, {.headers = own}, "")
                .confirmed());
    const auto stored = sender.request(spec::basic::get{queue, true}).message;
    CHECK((stored.headers() == own.view()));
    const auto& sent = span("send traced-orders");
    REQUIRE(sent.GetLinks().size() == 1);
    CHECK((sent.GetParentSpanId() == sent.GetLinks().front().GetSpanContext().span_id()));
}

TEST_CASE_FIXTURE(traced_site, "a failed publish and an exception mark their spans") {
    send("one");
    sender.open_consumer(queue).run(
        [&](const delivery&) {
            sender.request_stop();
            throw std::runtime_error{to_string(
                sender.open_publisher().publish({.routing_key = "traced-nowhere"}, {}, ""))};
        },
        {.on_throw = on_throw::reject});
    CHECK(attribute(span(onward_name), "error.type") == "returned");
    CHECK(span(onward_name).GetStatus() == otel::trace::StatusCode::kError);
    CHECK(span(handled_name).GetStatus() == otel::trace::StatusCode::kError);
    CHECK(span(handled_name).GetDescription() == "returned: NO_ROUTE");
}

} // namespace
} // namespace taskwire::test
