// Counts a queue's messages with callbacks alone: callbacks [URL [QUEUE]]
#include <iostream>

#include <taskwire/taskwire.hpp>

int main(int argc, char** argv) {
    using taskwire::failure;
    using declare = taskwire::spec::queue::declare;
    auto options = taskwire::client_options::from_uri(argc > 1 ? argv[1] : "amqp://");
    options.connect.on_log = [](taskwire::log_level level, auto what, auto who) {
        std::clog << to_string(level) << ' ' << who << ": " << what << '\n';
    };
    const declare question{.queue = argc > 2 ? argv[2] : "task_queue", .passive = true};
    failure result;
    asio::io_context io;

    const auto on_open = [&](const failure& refusal, const taskwire::client& client) {
        // The copy of the handle keeps the client open until the answer.
        const auto on_answer = [&, client](const failure& what,
                                           const taskwire::reply<declare>& queue) {
            result = what;
            if (!what)
                std::cout << queue->message_count << " messages\n";
        };
        result = refusal;
        if (!refusal)
            client.request(question, taskwire::with_reason(on_answer));
    };
    taskwire::client::open(io.get_executor(), options, taskwire::with_reason(on_open));
    io.run();
    if (result)
        std::cout << describe(result) << '\n';
    return result ? 1 : 0;
}
