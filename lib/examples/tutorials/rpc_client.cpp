// Tutorial 6, RPC: asks rpc_server for a Fibonacci number.
#include <cstdlib>
#include <iostream>
#include <stdexcept>

#include <taskwire/blocking.hpp>

int main(int argc, char** argv) try {
    if (argc != 2)
        throw std::invalid_argument{"usage: rpc_client NUMBER"};
    const char* url = std::getenv("AMQP_URL");
    const taskwire::blocking::client client{url != nullptr ? url : "amqp://"};

    const auto rpc = client.open_rpc_client();
    const auto reply = rpc.call({.routing_key = "rpc_queue"}, {}, argv[1]);
    std::cout << reply.body() << '\n';
} catch (const std::exception& error) {
    std::cerr << "rpc_client: " << error.what() << '\n';
    return 1;
}
