#include <iostream>
#include <string>

#include <asio/io_context.hpp>

#include <taskwire/work_queue.hpp>

/// taskwire-chaos-calls URL QUEUE COUNT: calls with the bodies 1 to COUNT, and prints a line for
/// each completion: the body, and the output or the error.
namespace {

constexpr int in_flight_max = 1'000;

struct caller {
    void call_next(const taskwire::work_queue& tasks) {
        if (started == count)
            return;
        const std::string body = std::to_string(++started);
        const auto print = [this, tasks, body](const taskwire::failure& fault,
                                               const taskwire::task_result& result) {
            std::cout << body + ' ' + (fault ? describe(fault) : result.error() + result.output()) +
                             '\n'
                      << std::flush;
            call_next(tasks);
        };
        tasks.call(body, {.timeout = std::chrono::minutes{5}}, taskwire::with_reason(print));
    }

    int count = 0;
    int started = 0;
};

} // namespace

int main(int argc, char** argv) try {
    if (argc != 4)
        throw std::invalid_argument{"usage: taskwire-chaos-calls URL QUEUE COUNT"};
    caller calls{.count = std::stoi(argv[3])};
    const auto start = [&](std::error_code failed, const taskwire::work_queue& tasks) {
        if (failed)
            throw std::system_error{failed};
        for (int i = 0; i < in_flight_max; ++i)
            calls.call_next(tasks);
    };
    auto options = taskwire::client_options::from_uri(argv[1]);
    options.recovery.pause_max = options.recovery.pause_first;
    asio::io_context io;
    taskwire::client::open(io.get_executor(), options,
                           [&](std::error_code failed, const taskwire::client& client) {
                               if (failed)
                                   throw std::system_error{failed};
                               taskwire::work_queue::open(client, argv[2], {}, start);
                           });
    io.run();
    return 0;
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
