#pragma once

#include <commands/worker/scheduler/task_facts.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/task_parser.hpp>

#include <taskwire/message.hpp>

#include <nlohmann/json.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace taskwire::tools::worker {

/// The information about a task that its child gets besides the body. Absent properties are
/// nullopt.
struct task_info {
    std::string id = {};
    std::uint64_t attempt = 1;
    std::optional<std::uint64_t> max_attempts = {};
    std::optional<std::string> previous_error = {}; // of the attempt before
    bool redelivered = false;
    std::string queue = {};
    std::string exchange = {};
    std::string routing_key = {};
    std::uint64_t body_size = 0;
    std::uint64_t slot = 1;
    std::optional<std::chrono::milliseconds> timeout = {};

    std::optional<std::string> type = {};
    std::optional<std::string> content_type = {};
    std::optional<std::string> content_encoding = {};
    std::optional<std::string> correlation_id = {};
    std::optional<std::string> reply_to = {};
    std::optional<std::string> expiration = {};
    std::optional<std::string> user_id = {};
    std::optional<std::string> app_id = {};
    std::optional<std::uint8_t> priority = {};
    std::optional<std::uint8_t> delivery_mode = {};
    std::optional<std::uint64_t> timestamp_s = {}; // since 1970

    /// In the order of the wire. If a name comes twice, the first is used.
    std::vector<std::pair<std::string, nlohmann::ordered_json>> headers = {};

    bool is_last_attempt() const { return max_attempts.has_value() && attempt >= *max_attempts; }
};

scheduling::task_identity identify(const delivery& task);

/// What the scheduler has to know of it. `id` is for a task whose sender gave it none; `queue` is
/// the work queue. Without `must_be_known` the task is not recognized when it comes again.
scheduling::task_facts facts_of(const delivery& task, const std::string& id,
                                const std::string& queue, bool must_be_known);

/// Fills in what the delivery itself says. `id` is for a task whose sender gave it none.
task_info describe_task(const delivery& from, const std::string& id);

} // namespace taskwire::tools::worker
