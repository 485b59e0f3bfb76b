#pragma once

#include <common/task_format/format.hpp>

#include <nlohmann/json.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

/// Works out which policies RabbitMQ applies to a queue. The management API's own answer is not
/// enough: it lags by some seconds, needs the metrics collector, and covers only queues that
/// already exist.
namespace taskwire::tools::management {

struct queue_info {
    std::string name;
    std::string type; // "classic", "quorum" or "stream"
    nlohmann::json arguments = nlohmann::json::object();
    bool is_exclusive = false;
};

struct policy {
    std::string name;
    std::string pattern;
    std::string apply_to;
    std::int64_t priority = 0;
    nlohmann::json definition;
    bool is_operator = false;
};

/// The user and operator policies of a vhost, and the facts of the broker that interprets them.
struct policy_set {
    std::vector<policy> policies;
    broker_facts facts;
};

struct setting {
    nlohmann::json value;
    const policy* source = nullptr; // null: an argument of the queue
};

std::string spell_value(const std::string& key, const setting& entry);
/// Describes a setting and its source, such as "policy 'plan' sets expires to 4w".
std::string describe_setting(const std::string& key, const setting& entry,
                             const std::string& queue);

/// The values that are in force on a queue, by their policy keys, such as "message-ttl".
/// *Lifetimes*: it refers to the policy_set.
struct queue_settings {
    std::map<std::string, setting> values;
    bool is_quorum = false;

    bool has(const std::string& key, const std::string& value) const;
    /// True if the queue rejects new messages at its length limit, instead of dropping the oldest.
    bool rejects_when_full() const;
};

/// Whether a PCRE pattern matches `name`. Nothing if it uses syntax that we cannot evaluate.
std::optional<bool> pattern_matches(const std::string& pattern, const std::string& name);

/// The settings of `queue`. There are several possibilities if policies have the same priority, or
/// if a pattern cannot be evaluated.
std::vector<queue_settings> possible_settings(const queue_info& queue, const policy_set& all);

} // namespace taskwire::tools::management
