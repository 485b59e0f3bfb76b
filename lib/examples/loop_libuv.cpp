// A relay in libuv's loop.
#include <uv.h>

#include "loop_relay.hpp"

int main() {
    taskwire::loop_client client{relay_options()};
    start_relay(client);

    uv_poll_t watcher{};
    uv_poll_init(uv_default_loop(), &watcher, client.descriptor());
    watcher.data = &client;
    uv_poll_start(&watcher, UV_READABLE, [](uv_poll_t* handle, int /*status*/, int /*events*/) {
        auto& watched = *static_cast<taskwire::loop_client*>(handle->data);
        watched.dispatch();
        if (watched.is_closed())
            uv_close(reinterpret_cast<uv_handle_t*>(handle), nullptr);
    });
    return uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
