// Moves messages from one queue to another until Ctrl-C, and prints OpenTelemetry spans for them.
// Link opentelemetry_trace, _exporter_ostream_span, _resources and _common.
#include <cstdlib>
#include <iostream>
#include <stdexcept>

#include <opentelemetry/exporters/ostream/span_exporter_factory.h>
#include <opentelemetry/sdk/trace/simple_processor_factory.h>
#include <opentelemetry/sdk/trace/tracer_provider_factory.h>
#include <taskwire/blocking.hpp>

#include "opentelemetry.hpp"

int main(int count, char** words) try {
    if (count != 3)
        throw std::invalid_argument{"give the source queue and the target queue"};
    // An exporter that uses the network needs a BatchSpanProcessor: an observer must not block.
    namespace sdk = opentelemetry::sdk::trace;
    const auto provider =
        sdk::TracerProviderFactory::Create(sdk::SimpleSpanProcessorFactory::Create(
            opentelemetry::exporter::trace::OStreamSpanExporterFactory::Create()));

    const char* url = std::getenv("AMQP_URL");
    auto options = taskwire::client_options::from_uri(url != nullptr ? url : "amqp://");
    options.observer = tracing::make_observer(provider->GetTracer("relay"));
    const taskwire::blocking::client consuming{options};
    const auto publisher = taskwire::blocking::client{options}.open_publisher();
    consuming.stop_on_signals();
    consuming.open_consumer(words[1]).run([&](const taskwire::delivery& message) {
        const auto properties = taskwire::message_properties::for_forwarding(message);
        const auto outcome =
            publisher.publish({.routing_key = words[2]}, properties, message.body());
        if (!outcome.confirmed())
            throw std::runtime_error{to_string(outcome)};
    });
} catch (const std::exception& error) {
    std::cerr << "opentelemetry_relay: " << error.what() << '\n';
    return 1;
}
