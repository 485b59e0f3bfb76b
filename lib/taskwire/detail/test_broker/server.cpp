#include <taskwire/detail/test_broker/server.hpp>

#include <algorithm>
#include <system_error>
#include <utility>

namespace taskwire::detail::test_broker {
namespace {

void wake_if_readable(connection& peer) {
    if (peer.on_readable && peer.client.is_readable())
        std::exchange(peer.on_readable, {})();
}

} // namespace

std::shared_ptr<connection> server::accept() {
    if (status == run_status::shut_down) // a client gives up after this code
        throw std::system_error{reply_code::not_allowed, "the test broker was shut down"};
    if (status == run_status::stopped)
        throw std::system_error{make_error_code(std::errc::connection_refused),
                                "the test broker is stopped"};
    return connections_.emplace_back(std::make_shared<connection>(host, faults, failures));
}

void server::set_alarm(bool has_alarm) {
    faults.has_alarm = has_alarm;
    if (!has_alarm)
        for (const auto& peer : connections_)
            peer->unblock();
}

void server::drop_connections() {
    for (const auto& peer : connections_)
        peer->client.cut();
}

void server::stop() {
    status = run_status::stopped;
    reset();
}

void server::reset() {
    for (const auto& peer : connections_)
        peer->close({reply_code::connection_forced,
                     "broker forced connection closure with reason 'shutdown'"});
    dispatch();
    host.remove_transient();
}

void server::dispatch() {
    // In a sweep a delivery can cut a link, and that requeues messages for other connections.
    for (;;) {
        host.dispatch();
        if (std::exchange(faults.is_restart_due, false)) {
            reset();
            continue;
        }
        const auto lost = std::ranges::find_if(
            connections_, [](const auto& peer) { return !peer->client.is_up(); });
        if (lost == connections_.end())
            break;
        (*lost)->release();
        wake_if_readable(**lost);
        connections_.erase(lost);
    }
    for (const auto& peer : connections_)
        wake_if_readable(*peer);
}

} // namespace taskwire::detail::test_broker
