#include <functional>

#include <asio/io_context.hpp>
#include <taskwire/client.hpp>
#include <taskwire/testing.hpp>

void send_task(void* context, const std::function<void(bool)>& done) {
    static const taskwire::testing::broker broker;
    taskwire::client::open(
        static_cast<asio::io_context*>(context)->get_executor(), broker.options(),
        [done](std::error_code error, const taskwire::client&) { done(!error); });
}
