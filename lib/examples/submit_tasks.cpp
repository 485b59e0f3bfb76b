// Submits a task for later, and waits for the result of another: submit_tasks [QUEUE [BODY]]
// Start a worker first: taskwire worker --reply mails ./send-mail
#include <cstdlib>
#include <iostream>

#include <taskwire/work_queue.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
    const char* url = std::getenv("AMQP_URL");
    const char* queue = argc > 1 ? argv[1] : "mails";
    const char* body = argc > 2 ? argv[2] : "ann@example.org";

    const taskwire::blocking::client client{url != nullptr ? url : "amqp://"};
    const auto mails = taskwire::blocking::work_queue::open(client, queue, {.create = true});
    std::cout << mails.submit(body, {.delay = 10min}) << '\n' << std::flush; // the task's id
    const auto result = mails.call(body, {.timeout = 1min});                 // survives a reconnect
    if (!result.ok())
        std::cerr << result.status() << ' ' << result.error() << '\n';
    std::cout << result.output();
    return result.ok() ? 0 : 1;
} catch (const std::exception& error) {
    std::cerr << "submit_tasks: " << error.what() << '\n';
    return 1;
}
