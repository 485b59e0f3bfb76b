#pragma once

#include <broker/carrier.hpp>
#include <task_format/message_copy.hpp>

#include <taskwire/message.hpp>

#include <functional>
#include <string_view>

namespace taskwire::tools::browse {

/// How a task that was read goes back to its queue. `login` is the user who publishes the copy.
struct keeping_rules {
    message_copy (*copy)(const delivery& task, std::string_view login) = nullptr;
    /// True if a requeue is better for this task, where the broker does not count one; may be null.
    bool (*prefers_requeue)(const delivery& task, std::string_view login) = nullptr;
};

/// Publishes a copy that has this run's mark, or without the mark if the headers leave no room for
/// it. `done` gets the outcome by the end of the next carrier::drain().
/// *Errors*: throws taskwire::error if the broker cannot be reached; `done` is then not called.
asio::awaitable<void> publish_copy(carrier& by, std::string_view queue, message_copy& copy,
                                   std::string_view body,
                                   std::function<void(const publish_outcome&)> done);

} // namespace taskwire::tools::browse
