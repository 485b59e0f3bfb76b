#pragma once

#include <string>
#include <string_view>

#include <taskwire/detail/publishing/observing.hpp>
#include <taskwire/detail/task_format/message_builder.hpp>
#include <taskwire/failure.hpp>
#include <taskwire/task.hpp>

namespace taskwire::detail {

/// The arguments of a work queue's operation. It owns copies of the body and the options.
struct task_request {
    /// `open` has no task: it declares the queues, and ends when a task could be published.
    enum class kind { open, submit, call };

    task_request() = default;
    task_request(kind operation_kind, std::string_view bytes, const task_options& options);

    /// Shows the task to the observer, if there is one. Call it in the context of the program.
    void observe(const records& client, std::string_view queue);
    /// Fails if the options are out of range, or contradict each other.
    failure check() const;
    std::chrono::milliseconds timeout_or(std::chrono::milliseconds fallback) const;
    /// The last two arguments and `timeout` are used only for a call.
    outgoing build(task_format::message_builder& builder, std::string_view reply_to,
                   std::string_view correlation_id) const;

    kind operation = kind::open;
    std::string body;
    std::string id;
    std::string type;
    std::string content_type;
    table headers;
    task_format::task_start start;
    std::optional<std::chrono::milliseconds> ttl;
    std::optional<std::chrono::milliseconds> timeout;
    std::optional<std::uint8_t> priority;
    /// True if a thread waits in `submit` or `call`, so that a failure cannot go unnoticed.
    bool blocks_thread = false;
    publish_observation observation; ///< ends with the confirm, also for a call
};

} // namespace taskwire::detail
