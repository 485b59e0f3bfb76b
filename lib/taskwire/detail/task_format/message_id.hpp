#pragma once

#include <taskwire/spec.gen.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::detail::task_format {

/// The id that the sender gave a message. An empty id counts as none.
std::optional<std::string_view> message_id_of(const spec::basic::properties& properties);

/// A version 7 UUID: sortable by time, then random.
/// *Units*: `unix_ms` counts milliseconds since 1970; its lower 48 bits are used.
/// *Source*: RFC 9562, section 5.7.
std::string make_uuid_v7(std::uint64_t unix_ms, const std::array<std::uint8_t, 10>& random);

/// The `unix_ms` of a version 7 UUID; nothing for any other text.
std::optional<std::uint64_t> time_of_uuid_v7(std::string_view text);

/// A source of UUIDs from the system's clock and its random generator, which it asks for many bytes
/// at a time: one system call per message would be too slow at 50 000 messages a second.
/// *Thread safety*: none; one per thread. It must not be shared across fork().
/// *Errors*: throws std::system_error if the system has no random bytes.
class uuid_source {
  public:
    std::string next();

  private:
    std::array<std::uint8_t, 2560> pool_{};
    std::size_t used_ = pool_.size();
};

/// `PARENT.POSITION`, the id of a task that another one has printed. If that is long, a hash stands
/// for the parent, so that a chain can have any length.
std::string chained_id(std::string_view parent, std::uint64_t position);

/// The SHA-256 of `body` in 64 lower-case hexadecimal digits: the same task has the same id on
/// every run. Errors: throws std::runtime_error if OpenSSL refuses.
std::string sha256_hex(std::string_view body);

} // namespace taskwire::detail::task_format
