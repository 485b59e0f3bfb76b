#pragma once

#include <taskwire/spec.gen.hpp>
#include <taskwire/table.hpp>

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::detail::task_format {

/// A copy of a message's properties, to publish to another queue or to the tail of the same one.
/// The copy is persistent and has an id. It omits whatever would take effect again or no longer be
/// true: dead-letter history, delivery counts, CC and BCC (which would route it to other queues
/// again), lease headers, the sequence header, and another user's user_id (the broker rejects it).
/// *Lifetimes*: it owns its bytes; the result of properties() refers to them.
class message_copy {
  public:
    /// `id` is used if the message has none; `login` is the user who publishes the copy.
    message_copy(const spec::basic::properties& original, std::string_view id,
                 std::string_view login);

    spec::basic::properties properties() const;

    table& headers() { return headers_; }
    /// Sets the time to live, or removes it if `time` is empty.
    void expire_after(std::optional<std::chrono::milliseconds> time);

  private:
    struct texts {
        std::string content_type;
        std::string content_encoding;
        std::string correlation_id;
        std::string reply_to;
        std::string expiration;
        std::string message_id;
        std::string type;
        std::string user_id;
        std::string app_id;
    };

    spec::basic::properties scalars_; // its views are set by properties() alone
    texts texts_;
    table headers_;
};

/// True for the headers that a message_copy leaves out.
bool is_dropped_from_copies(std::string_view name);

/// Resets a task so that it starts again with its first attempt. Its history is kept.
void forget_attempts(table& headers);

/// Adds a field unless there is one of that name.
void append_if_absent(table& to, std::string_view name, const table_value& value);

} // namespace taskwire::detail::task_format
