// A relay in a loop around poll.
#include <poll.h>

#include "loop_relay.hpp"

int main() {
    taskwire::loop_client client{relay_options()};
    start_relay(client);

    pollfd watched{.fd = client.descriptor(), .events = POLLIN, .revents = 0};
    while (!client.is_closed())
        if (poll(&watched, 1, -1) > 0)
            client.dispatch();
}
