#include <taskwire/testing.hpp>

#include <algorithm>
#include <iostream>

#include <taskwire/detail/test_broker/failing_exit.hpp>
#include <taskwire/detail/test_broker/memory_stream.hpp>
#include <taskwire/detail/test_broker/refusal.hpp>
#include <taskwire/detail/test_broker/shared_server.hpp>

namespace taskwire::testing {
namespace {

namespace model = detail::test_broker;
using model::server;

/// Wraps a call of the test, so that it reports missing features and refusals as `broker_error`.
template <class Action>
auto checked(Action action) {
    return [action](server& state) {
        if (const auto report = state.failures.take_unreported())
            throw broker_error{*report};
        if (state.status == server::run_status::shut_down)
            throw broker_error{"the test broker was shut down"};
        try {
            return action(state);
        } catch (const model::refusal& refused) {
            throw broker_error{refused.what()};
        }
    };
}

std::string describe_queues(const server& state) {
    std::string text;
    for (const auto& [name, queue] : state.host.queues())
        text += "\n  " + model::label("queue", name) + ": " +
                std::to_string(queue->ready().size()) + " ready, " +
                std::to_string(queue->unacknowledged) + " unacknowledged, " +
                std::to_string(queue->consumers.size()) + " consumers";
    return text.empty() ? "\n  there are no queues" : text;
}

void report_missing_feature(const std::string& text,
                            const std::function<void(const std::string&)>& callback) {
    try {
        if (callback)
            return callback(text);
    } catch (...) {
        std::cerr << "the callback of on_missing_feature has thrown an exception\n";
    }
    std::cerr << text << '\n';
    model::fail_at_exit();
}

} // namespace

broker::broker(std::chrono::milliseconds wait_timeout)
    : server_(std::make_shared<model::shared_server>()),
      // The limit keeps a deadline from overflowing.
      wait_timeout_(std::min<std::chrono::milliseconds>(wait_timeout, std::chrono::years{1})) {}

broker::~broker() {
    shut_down();
    auto failures =
        server_->inspect([](server& state) { return std::exchange(state.failures, {}); });
    if (const auto text = failures.take_unreported())
        report_missing_feature(*text, failures.on_missing_feature);
}

client_options broker::options() const {
    client_options result;
    result.connect.endpoints = {endpoint{.host = "test-broker.invalid"}};
    result.connect.dial = model::dial_in_memory(server_);
    result.connect.merge_acks = false;
    result.connect.postpone_early_tasks = false; // a client's clock ignores `advance_time`
    result.recovery.pause_first = std::chrono::milliseconds{1};
    result.recovery.pause_max = std::chrono::milliseconds{10};
    result.recovery.retry_refused_for = std::chrono::seconds{1};
    return result;
}

void broker::verify() const {
    server_->inspect(checked([](server&) {}));
}

void broker::on_missing_feature(std::function<void(const std::string&)> callback) {
    server_->inspect([&](server& state) { state.failures.on_missing_feature.swap(callback); });
}

void broker::permit_transient_queues() {
    server_->change(checked([](server& state) { state.host.permit_transient_queues(); }));
}

void broker::ignore_argument(std::string_view name) {
    server_->change(checked([&](server& state) { state.host.ignore_argument(name); }));
}

void broker::declare_queue(std::string_view queue, table_view arguments) {
    const spec::queue::declare method{.queue = queue, .durable = true, .arguments = arguments};
    server_->change(checked([&](server& state) { state.host.declare(method, nullptr); }));
}

void broker::declare_exchange(std::string_view exchange, std::string_view type,
                              table_view arguments) {
    const spec::exchange::declare method{
        .exchange = exchange, .type = type, .durable = true, .arguments = arguments};
    server_->change(checked([&](server& state) { state.host.declare(method); }));
}

void broker::bind(std::string_view queue, std::string_view exchange, std::string_view routing_key,
                  table_view arguments) {
    server_->change(checked([&](server& state) {
        const auto target = model::destination::of_queue(state.host.find(queue).name);
        state.host.exchanges.bind(exchange, {target, routing_key, arguments});
    }));
}

void broker::bind_exchange(std::string_view destination, std::string_view source,
                           std::string_view routing_key, table_view arguments) {
    const model::binding added{model::destination::of_exchange(destination), routing_key,
                               arguments};
    server_->change(checked([&](server& state) { state.host.exchanges.bind(source, added); }));
}

void broker::publish(const spec::basic::publish& method, const spec::basic::properties& properties,
                     body_view body) {
    for (const auto& measured : {wire::measure(method), wire::measure(properties)})
        if (measured.fault != errc{})
            throw broker_error{proto::fault_text(spec::basic::publish::name, measured)};
    model::message item{method};
    item.set_properties(properties);
    item.body = std::string_view{body};
    auto result = model::publish_result::accepted;
    server_->change(checked([&](server& state) { result = state.host.publish(item); }));
    if (result == model::publish_result::unroutable)
        throw broker_error{"no queue for " + model::label("routing key", item.routing_key)};
    if (result == model::publish_result::rejected)
        throw broker_error{"a full queue has rejected the message"};
}

void broker::fill(std::string_view queue, const std::vector<std::string>& bodies) {
    if (!has_queue(queue))
        declare_queue(queue);
    for (const auto& body : bodies)
        publish({.routing_key = queue}, {.delivery_mode = delivery_mode::persistent}, body);
}

void broker::advance_time(std::chrono::milliseconds time) {
    if (time.count() < 0 || time > model::time_to_live_max)
        throw broker_error{"advance_time takes a time between zero and ten years"};
    server_->change(checked([&](server& state) { state.host.advance_time(time); }));
}

bool broker::has_queue(std::string_view queue) const {
    return server_->inspect(
        checked([&](server& state) { return state.host.queues().contains(queue); }));
}

queue_stats broker::stats(std::string_view queue) const {
    return server_->inspect(checked([&](server& state) {
        const auto& found = state.host.find(queue);
        return queue_stats{found.ready().size(), found.unacknowledged, found.acknowledged,
                           found.consumers.size()};
    }));
}

bool broker::is_drained(std::string_view queue) const {
    const auto counts = stats(queue);
    return counts.ready == 0 && counts.unacknowledged == 0;
}

std::vector<delivery> broker::messages(std::string_view queue) const {
    return server_->inspect(checked([&](server& state) {
        std::vector<delivery> copies;
        const auto& source = state.host.find(queue);
        for (const auto& entry : source.ready())
            copies.push_back(make_delivery(entry.deliver_method({}, 0),
                                           source.delivered_properties(entry), entry.item.body));
        return copies;
    }));
}

std::vector<std::string> broker::bodies(std::string_view queue) const {
    std::vector<std::string> result;
    for (const auto& message : messages(queue))
        result.emplace_back(message.body());
    return result;
}

void broker::wait_for_messages(std::string_view queue, std::size_t count) const {
    wait_until([&] { return has_queue(queue) && stats(queue).ready >= count; },
               model::label("queue", queue) + " has " + std::to_string(count) + " ready messages");
}

void broker::wait_for_consumers(std::string_view queue, std::size_t count) const {
    wait_until([&] { return has_queue(queue) && stats(queue).consumers >= count; },
               model::label("queue", queue) + " has " + std::to_string(count) + " consumers");
}

void broker::wait_until_drained(std::string_view queue) const {
    wait_until([&] { return has_queue(queue) && is_drained(queue); },
               model::label("queue", queue) + " is drained");
}

void broker::wait_until(const std::function<bool()>& condition,
                        std::string_view description) const {
    const auto is_met = [&] {
        verify();
        return condition();
    };
    if (server_->wait_until(is_met, wait_timeout_))
        return;
    const auto text = "timed out after " + std::to_string(wait_timeout_.count()) +
                      " ms of waiting until " + std::string{description} +
                      server_->inspect(describe_queues);
    server_->inspect([&](server& state) { state.failures.add_timeout(text); });
    throw broker_error{text};
}

void broker::nack_next(std::size_t count) {
    server_->change(checked([&](server& state) { state.faults.nacks_left = count; }));
}

void broker::block() {
    server_->change(checked([](server& state) { state.set_alarm(true); }));
}

void broker::unblock() {
    server_->change(checked([](server& state) { state.set_alarm(false); }));
}

void broker::drop_connections() {
    server_->change(checked([](server& state) { state.drop_connections(); }));
}

void broker::cancel_consumers(std::string_view queue) {
    server_->change(checked([&](server& state) { state.host.find(queue).consumers.cancel_all(); }));
}

void broker::stop() {
    server_->change(checked([](server& state) { state.stop(); }));
}

void broker::start() {
    server_->change(checked([](server& state) { state.status = server::run_status::running; }));
}

void broker::restart() {
    stop();
    start();
}

void broker::shut_down() {
    server_->change([](server& state) {
        state.stop();
        state.status = server::run_status::shut_down;
    });
}

void broker::crash_point(std::string_view name) {
    server_->change([&](server& state) {
        if (state.faults.fails_at(model::fault_kind::crash, "crash in", name))
            throw crash{state.faults.chosen_point};
    });
}

void broker::supervise(const std::function<void()>& program) {
    const auto history = [](server& state) { return state.failures.history(); };
    const auto earlier_count = server_->inspect(history).size();
    try {
        program();
        return;
    } catch (const broker_error&) {
        throw;
    } catch (...) {
        if (!server_->inspect([](server& state) { return state.faults.has_failed(); }))
            throw;
        verify();
        // The program may have caught a broker_error, and thrown an exception of its own.
        if (const auto failures = server_->inspect(history); failures.size() > earlier_count)
            throw broker_error{failures[earlier_count]};
    }
    program();
}

std::vector<std::string> broker::points() const {
    return server_->inspect([](server& state) {
        return state.faults.passed_points(
            {model::fault_kind::lost_connection, model::fault_kind::crash});
    });
}

void broker::fail_at(std::string_view point) {
    server_->change([&](server& state) { state.faults.chosen_point = point; });
}

std::string broker::fault_point() const {
    return server_->inspect([](server& state) { return state.faults.chosen_point; });
}

} // namespace taskwire::testing
