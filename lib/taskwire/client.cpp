#include <taskwire/client.hpp>

namespace taskwire {

asio::awaitable<client> client::open(const asio::any_io_executor& executor,
                                     const client_options& options) {
    return open(executor, options, asio::use_awaitable);
}

asio::awaitable<publisher> client::open_publisher(const publisher_options& options) const {
    return open_publisher(options, asio::use_awaitable);
}

asio::awaitable<consumer> client::open_consumer(std::string_view queue,
                                                const consumer_options& options) const {
    return open_consumer(queue, options, asio::use_awaitable);
}

asio::awaitable<channel> client::open_channel() const {
    return open_channel(asio::use_awaitable);
}

asio::awaitable<table> client::server_properties() const {
    return server_properties(asio::use_awaitable);
}

asio::awaitable<void> client::update_secret(std::string_view new_secret,
                                            std::string_view reason) const {
    return update_secret(new_secret, reason, asio::use_awaitable);
}

void client::reconnect_now() const {
    asio::dispatch(get_executor(), [core = handle_.core()] { core->retry_now(); });
}

bool client::is_connected() const {
    return handle_.core()->queue().records().status->is_connected;
}

bool client::is_blocked() const {
    return handle_.core()->queue().records().status->is_blocked;
}

asio::awaitable<void> client::close() const {
    return close(asio::use_awaitable);
}

asio::awaitable<close_reason> client::wait_closed() const {
    return wait_closed(asio::use_awaitable);
}

} // namespace taskwire
