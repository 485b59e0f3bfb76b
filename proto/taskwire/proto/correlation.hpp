#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <taskwire/spec.gen.hpp>

namespace taskwire::proto {

/// Header that the machine puts first into a mandatory message on a channel in confirm mode: its
/// sequence number. A basic.return has no tag; this header names its publish.
inline constexpr std::string_view return_correlation_header = "taskwire-sequence";

/// The writer and reader of that header.
class correlation {
  public:
    /// Returns the headers with the number in front. They live here until the next call.
    table_view stamp(table_view given, std::uint64_t sequence);
    /// 0 when there is none.
    static std::uint64_t sequence_of(const spec::basic::properties& properties);

  private:
    std::string headers_;
};

} // namespace taskwire::proto
