#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include <taskwire/message.hpp>

namespace taskwire::detail {

/// Remembers a number for each of the last messages that went back to their queue. AMQP gives a
/// message no identity, so messages with the same id and body count as one.
class message_memory {
  public:
    void remember(const delivery& message, std::uint64_t number) {
        if (numbers_.size() >= count_max)
            numbers_.clear();
        numbers_[fingerprint_of(message)] = number;
    }
    /// Returns the number of a redelivered message, and forgets it.
    std::optional<std::uint64_t> recall(const delivery& message) {
        if (numbers_.empty() || !message.redelivered())
            return std::nullopt;
        const auto found = numbers_.extract(fingerprint_of(message));
        return found ? std::optional{found.mapped()} : std::nullopt;
    }

  private:
    static constexpr std::size_t count_max = 1'000;

    static std::size_t fingerprint_of(const delivery& message) {
        const std::hash<std::string_view> hash;
        return hash(message.body()) * 31 + hash(message.properties().message_id.value_or(""));
    }

    std::map<std::size_t, std::uint64_t> numbers_;
};

} // namespace taskwire::detail
