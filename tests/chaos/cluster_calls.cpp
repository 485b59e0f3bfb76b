#include <iostream>
#include <string>
#include <thread>

#include <asio/io_context.hpp>

#include <taskwire/work_queue.hpp>

/// taskwire-cluster-calls URLS QUEUE TIMEOUT_S: makes a call for each line of stdin, and prints a
/// line for each completion: the body, followed by the error if there is one.
int main(int argc, char** argv) try {
    if (argc != 4)
        throw std::invalid_argument{"usage: taskwire-cluster-calls URLS QUEUE TIMEOUT_S"};
    asio::io_context io;
    auto opening = taskwire::client::open(
        io.get_executor(), taskwire::client_options::from_uri(argv[1]), asio::use_future);
    const std::jthread runner{[&io] { io.run(); }};
    const std::chrono::seconds timeout{std::stoi(argv[3])};
    const auto tasks =
        taskwire::work_queue::open(opening.get(), argv[2], {.timeout = timeout}, asio::use_future)
            .get();
    for (std::string body; std::getline(std::cin, body);) {
        const auto print = [body](const taskwire::failure& fault,
                                  const taskwire::task_result& result) {
            const std::string error = fault                            ? describe(fault)
                                      : result.output() == body + '\n' ? ""
                                                                       : "wrong result";
            std::cout << body + ' ' + error + '\n' << std::flush;
        };
        tasks.call(body, {}, taskwire::with_reason(print));
    }
    return 0;
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
