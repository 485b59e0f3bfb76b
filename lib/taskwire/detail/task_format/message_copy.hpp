#pragma once

#include <taskwire/message_properties.hpp>
#include <taskwire/spec.gen.hpp>
#include <taskwire/table.hpp>

#include <chrono>
#include <optional>
#include <string_view>

namespace taskwire::detail::task_format {

/// A copy of a message's properties, to publish to another queue or to the tail of the same one.
/// The copy is persistent and has an id. It omits whatever would take effect again or no longer be
/// true: dead-letter history, delivery counts, CC and BCC (which would route it to other queues
/// again), lease headers, the sequence header, and another user's user_id (the broker rejects it).
class message_copy {
  public:
    /// `id` is used if the message has none; `login` is the user who publishes the copy.
    message_copy(const spec::basic::properties& original, std::string_view id,
                 std::string_view login);

    spec::basic::properties properties() const { return properties_; }

    table& headers() { return properties_.headers; }
    /// Sets the time to live, or removes it if `time` is empty.
    void expire_after(std::optional<std::chrono::milliseconds> time);

  private:
    message_properties properties_;
};

/// True for the headers that a message_copy leaves out.
bool is_dropped_from_copies(std::string_view name);

/// Resets a task so that it starts again with its first attempt. Its history is kept.
void forget_attempts(table& headers);

/// Adds a field unless there is one of that name.
void append_if_absent(table& to, std::string_view name, const table_value& value);

} // namespace taskwire::detail::task_format
