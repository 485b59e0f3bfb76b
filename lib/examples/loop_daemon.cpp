// A daemon without an event loop. It can start before its broker. Its threads publish without
// waiting, its main thread serves two queues, and SIGINT or SIGTERM stops it in good order.
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include <taskwire/loop_client.hpp>

namespace {

using namespace std::chrono_literals;

std::atomic<bool> is_stopping = false; // a signal handler must not call the client
int lost_count = 0;                    // only callbacks and the main thread use it

void note_outcome(const taskwire::publish_outcome& outcome) {
    if (outcome.confirmed())
        return;
    ++lost_count; // or save the event to disk
    if (outcome.code() == taskwire::errc::window_full)
        std::cerr << "dropped an event: too many are waiting for the broker\n";
    else
        std::cerr << "an event may be lost: " << outcome << '\n';
}

void emit_events(taskwire::loop_client& client, const std::string& source) {
    for (int number = 0; !is_stopping; ++number) {
        client.publish({.routing_key = "events"}, {}, source + ' ' + std::to_string(number),
                       note_outcome);
        std::this_thread::sleep_for(100ms); // the thread's own work
    }
}

void serve(taskwire::loop_client& client, const char* queue) {
    client.request(taskwire::spec::queue::declare{.queue = queue});
    client.consume(queue, {.prefetch_count = 16, .on_cancel = taskwire::on_cancel::consume_again},
                   [&client, queue](const taskwire::delivery& message) {
                       std::cout << queue << ": " << message.body() << '\n' << std::flush;
                       client.ack(message); // after the work; an exception leads to a retry
                   });
}

} // namespace

int main() {
    for (const int number : {SIGINT, SIGTERM})
        std::signal(number, [](int) { is_stopping = true; });

    const char* url = std::getenv("AMQP_URL");
    auto options = taskwire::client_options::from_uri(url != nullptr ? url : "amqp://");
    options.connect.on_log = [](auto level, auto text, auto /*source*/) {
        if (level >= taskwire::log_level::warning)
            std::cerr << text << '\n';
    };
    bool has_failed = false;
    // It also gets the reason if the client gives up, as after a refused login.
    const auto stop_on_error = [&](const taskwire::failure& fault) {
        std::cerr << describe(fault) << '\n';
        is_stopping = has_failed = true;
    };
    taskwire::loop_client client{
        options, {.on_error = stop_on_error, .on_throw = taskwire::on_throw::requeue}};
    client.request(taskwire::spec::queue::declare{.queue = "events"});
    serve(client, "orders");
    serve(client, "refunds");
    std::vector<std::thread> threads;
    for (const auto* source : {"north", "south"})
        threads.emplace_back([&client, source] { emit_events(client, source); });

    while (!is_stopping && !client.is_closed())
        client.run_for(100ms);
    is_stopping = true;
    for (auto& thread : threads)
        thread.join();
    client.close();
    client.run(); // until the last outcome has come
    return has_failed || lost_count != 0 ? 1 : 0;
}
