#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include <taskwire/detail/test_broker/fault_plan.hpp>
#include <taskwire/frame.hpp>
#include <taskwire/proto/encoded_method.hpp>

namespace taskwire::detail::test_broker {

/// The output from the broker to one client. It encodes frames, and buffers them until they are
/// read.
class link {
  public:
    explicit link(fault_plan& faults) : faults_(faults) {}

    template <class Method>
    void send(std::uint16_t channel, const Method& method) {
        send_encoded(channel, proto::encode_method(method));
    }
    template <class Method>
    void send(std::uint16_t channel, const Method& method,
              const spec::basic::properties& properties, std::string_view body) {
        send_encoded(channel, proto::encode_method(method),
                     content_frames(channel, properties, body));
    }
    void send_encoded(std::uint16_t channel, const proto::encoded_method& method,
                      std::string_view content = {});
    void send_heartbeat();

    /// A fault-injection point: drops the connection if this run of the sweep fails here. Returns
    /// `is_up`.
    bool survives(std::string_view moment, method_id method);
    /// Nothing more is sent or received. The client can still read what was sent before.
    void cut() { is_up_ = false; }
    bool is_up() const { return is_up_; }

    /// True if `read` has bytes, or the end of the stream, to report.
    bool is_readable() const { return !output_.empty() || !is_up_; }
    std::size_t read(std::span<char> buffer);

    std::uint32_t frame_max = 128 * 1024; ///< bytes

  private:
    std::string content_frames(std::uint16_t channel, const spec::basic::properties& properties,
                               std::string_view body) const;

    fault_plan& faults_;
    std::string output_;
    std::size_t read_size_ = 0; ///< how much of `output_` the client has read
    bool is_up_ = true;
};

} // namespace taskwire::detail::test_broker
