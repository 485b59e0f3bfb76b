#pragma once

#include <taskwire/spec.gen.hpp>
#include <taskwire/table.hpp>

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// A header by which a tool recognizes what it has published. It says nothing about the task.
inline constexpr std::string_view sequence_header = "taskwire-sequence";

/// The id that the sender gave a message. An empty one is none: it tells no messages apart.
std::optional<std::string_view> message_id_of(const spec::basic::properties& properties);

/// The copy of a message, without its body, for another queue or for the tail of its own.
/// It is persistent and has an id. It drops what would take effect again or be untrue for it:
/// dead-letter history, delivery counts, CC and BCC (they would publish it to others again), the
/// lease of a long task, the publisher's own header, and a user_id that is not ours (the broker
/// refuses it).
/// *Lifetimes*: it owns its bytes; the result of properties() refers to them.
class message_copy {
  public:
    /// `id` is for a message that has none; `login` is the user we publish as.
    message_copy(const spec::basic::properties& original, std::string_view id,
                 std::string_view login);

    spec::basic::properties properties() const;

    table& headers() { return headers_; }
    /// The time to live; nothing: no limit.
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

/// Removes what would keep a task from beginning anew. Its history stays.
void forget_attempts(table& headers);

/// Adds a field unless there is one of that name.
void append_if_absent(table& to, std::string_view name, const table_value& value);

} // namespace taskwire::tools
