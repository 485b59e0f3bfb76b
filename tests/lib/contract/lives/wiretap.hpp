#pragma once

#include <cstdint>
#include <list>
#include <string>
#include <thread>

#include <asio/awaitable.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>

#include <taskwire/connect_options.hpp>

#include "history.hpp"

namespace taskwire::test::lives {

/// A proxy on loopback for all connections of a program. It records each message that the broker
/// sends, also if the library hides it, and it can cut the connections as a crash does.
class wiretap {
  public:
    wiretap(const endpoint& broker, journal& log);
    wiretap(const wiretap&) = delete;
    wiretap& operator=(const wiretap&) = delete;
    ~wiretap();

    const endpoint& entrance() const { return entrance_; }
    /// Ends the present connections. No further byte of them is forwarded.
    void cut();
    /// Also ends each later connection at once.
    void cut_for_good();

  private:
    struct link {
        asio::ip::tcp::socket program;
        asio::ip::tcp::socket broker;
        std::string unparsed{};   ///< from the broker
        bool has_message = false; ///< its next content is a delivery, and not a returned message
        transmission message{};
    };

    asio::awaitable<void> accept();
    asio::awaitable<void> forward(link& path, bool is_from_broker);
    void record(link& path, std::string_view bytes);

    journal& log_;
    asio::io_context context_;
    asio::ip::tcp::resolver::results_type broker_addresses_;
    asio::ip::tcp::acceptor acceptor_;
    endpoint entrance_;
    // Only the thread uses these two.
    std::list<link> links_;
    bool is_refusing_ = false;
    std::thread thread_;
};

} // namespace taskwire::test::lives
