#pragma once

#include <taskwire/detail/task_format/message_id.hpp>
#include <taskwire/detail/task_format/postponement.hpp>
#include <taskwire/detail/task_format/property_builder.hpp>
#include <taskwire/detail/task_format/queue_plan.hpp>

#include <taskwire/spec.gen.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::detail::task_format {

/// How a task without an id of its own gets one.
enum class id_choice { uuid, sha256, line };

/// The settings for all tasks of one sender.
struct task_defaults {
    std::string queue = {};                   // "" if `exchange` is set
    std::optional<std::string> exchange = {}; // "" is the default exchange
    std::string routing_key = {};             // only with an exchange
    id_choice id = id_choice::uuid;
    task_properties properties = {};
    task_start start = {}; // a delay needs `queue`
};

/// The settings of one task. The defaults apply to whatever is absent here.
struct task_overrides {
    spec::basic::properties properties;
    std::optional<std::string_view> routing_key; // only with an exchange
    task_start start;
    bool has_any = false; // must be true if `properties` has anything but an id
};

/// A task to publish.
struct new_task {
    std::string_view body = {};
    std::uint64_t line = 0;     // the id, with id_choice::line
    std::string_view file = {}; // "" if the body does not come from a file
    const task_overrides* overrides = nullptr;
    std::uint64_t number_in_line = 1; // if several tasks start in that line
};

/// Everything that publishing a task needs besides its body.
struct task_message {
    spec::basic::publish method = {};
    spec::basic::properties properties = {};
    std::string_view id = {};
    bool has_own_route = false; // the routing key was chosen for this task
};

/// Turns new tasks into messages: chooses the id, the properties and headers, and the destination,
/// which for a delayed task is a retry queue. It does no I/O and declares no queues.
/// *Thread safety*: none.
class message_builder {
  public:
    /// Chooses between the two retry queues with a given time, for a task with a given priority.
    using priority_chooser =
        std::function<retry_priority(std::chrono::milliseconds, std::optional<std::uint8_t>)>;

    /// Without `choose`, all delayed tasks use the normal retry queues.
    explicit message_builder(task_defaults defaults, priority_chooser choose = {});
    message_builder(const message_builder&) = delete;
    message_builder& operator=(const message_builder&) = delete;
    ~message_builder() = default;

    /// *Lifetimes*: the result refers to the builder and to the task's overrides, but not to its
    /// body. It is valid until the next call.
    task_message build(const new_task& task, std::chrono::system_clock::time_point now);

    /// The start and the priority that a task gets. `overrides` may be null.
    task_start start_for(const task_overrides* overrides) const;
    std::optional<std::uint8_t> priority_for(const task_overrides* overrides) const;

    std::string describe_largest_header() const { return properties_.describe_largest_header(); }

  private:
    std::string make_id(const new_task& task);

    task_defaults defaults_;
    priority_chooser choose_;
    property_builder properties_;
    uuid_source uuids_;
    std::string id_;          // of the last message
    std::string retry_queue_; // of the last delayed message
};

} // namespace taskwire::detail::task_format
