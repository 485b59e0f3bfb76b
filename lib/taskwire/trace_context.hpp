#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <taskwire/table.hpp>

namespace taskwire {

/// A message's place in a distributed trace: its headers "traceparent" and "tracestate".
///
/// *Source*: W3C Trace Context.
class trace_context {
  public:
    trace_context() = default;

    /// From "00-<32 hex digits>-<16 hex digits>-<2 hex digits>"; nullopt if that is not valid.
    static std::optional<trace_context> parse(std::string_view traceparent);
    /// From a message's headers; nullopt without a valid "traceparent".
    static std::optional<trace_context> extract(table_view headers);

    /// Returns these headers with this context in place of any other; with none if it is not valid.
    table inject(table_view headers = {}) const;
    std::string traceparent() const;
    /// Neither id is all zeros.
    bool is_valid() const;
    bool is_sampled() const { return (flags & 1U) != 0; }

    std::array<std::uint8_t, 16> trace_id{};
    std::array<std::uint8_t, 8> parent_id{}; ///< the sender's span
    std::uint8_t flags = 0;
    std::string state; ///< "tracestate", passed on unread
};

} // namespace taskwire
