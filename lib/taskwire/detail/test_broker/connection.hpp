#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include <taskwire/detail/test_broker/channel.hpp>
#include <taskwire/detail/test_broker/test_failures.hpp>

namespace taskwire::detail::test_broker {

/// The broker's side of a connection: the handshake, the channels, and their errors.
class connection {
  public:
    connection(virtual_host& host, fault_plan& faults, test_failures& failures)
        : client(faults), host_(host), faults_(faults), failures_(failures) {}

    /// Executes the complete frames among these bytes and earlier ones.
    void receive(std::string_view bytes);
    /// Continues with the frames that an alarm has held back.
    void unblock();
    /// Sends connection.close and cuts the link.
    void close(const refusal& reason, method_id cause = {});
    /// Gives up the channels and exclusive queues, after the link was cut.
    void release();

    link client;
    std::function<void()> on_readable; ///< set while the client waits for bytes

  private:
    enum class phase { protocol_header, handshake, open, blocked };

    void start();
    /// False if the frame has to wait for the end of an alarm.
    bool on_frame(const frame& next);
    void on_method(const frame& next, method_id id);
    void on_connection_method(const spec::any_method& method, method_id id);
    void close_channel(std::uint16_t number, const refusal& reason, method_id cause);

    virtual_host& host_;
    fault_plan& faults_;
    test_failures& failures_;
    phase phase_ = phase::protocol_header;
    std::string input_;
    std::map<std::uint16_t, channel> channels_; ///< frames for other channels are ignored
};

} // namespace taskwire::detail::test_broker
