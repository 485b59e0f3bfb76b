#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <string_view>
#include <thread>
#include <vector>

namespace taskwire::test {

/// Forwards one connection at a time to a port on loopback. When the client's side ends, the
/// broker's side stays open, so a test decides when the broker notices the loss.
class relay {
  public:
    /// Called on the relay's thread with bytes from the client, before they are forwarded.
    using observer = std::function<void(std::string_view)>;

    explicit relay(std::uint16_t broker_port);
    relay(const relay&) = delete;
    relay& operator=(const relay&) = delete;
    /// The client must have closed its connection.
    ~relay();

    std::uint16_t port() const { return port_; }
    /// Ends the client's side. The observer is for its next connection.
    void cut(observer next_observer);
    /// Ends the broker's side of all earlier connections.
    void end_old_connections();

  private:
    void serve(int client_socket, std::uint16_t broker_port);

    int listener_;
    std::uint16_t port_ = 0;
    std::mutex mutex_;
    int client_socket_ = -1;
    std::vector<int> old_sockets_;
    observer next_observer_;
    std::thread thread_;
};

} // namespace taskwire::test
