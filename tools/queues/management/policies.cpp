#include <queues/management/policies.hpp>

#include <common/units/duration.hpp>

#include <taskwire/printable.hpp>

#include <algorithm>
#include <format>
#include <initializer_list>
#include <regex>

namespace taskwire::tools::management {

namespace {

/// True if the policy can apply to a queue of this type. RabbitMQ skips a whole policy if one of
/// its keys is for another type of queue.
/// Source: capabilities/0 in rabbit_classic_queue.erl and rabbit_quorum_queue.erl.
bool suits_type(const policy& candidate, const std::string& type, broker_facts facts) {
    const auto has_any = [&candidate](std::initializer_list<const char*> keys) {
        return std::ranges::any_of(
            keys, [&candidate](const char* key) { return candidate.definition.contains(key); });
    };
    const std::string& target = candidate.apply_to;
    if ((target != "all" && target != "queues" && target != type + "_queues") ||
        has_any({"max-age", "stream-max-segment-size-bytes", "initial-cluster-size"}))
        return false;
    if (type == "quorum") // checking ha-mode covers all mirroring keys, which require it
        return !has_any({"ha-mode", "max-priority", "queue-mode", "queue-master-locator"});
    if (facts.classic_skips_locator_policy && has_any({"queue-leader-locator"}))
        return false;
    if (facts.classic_skips_quorum_tuning_policy &&
        has_any({"max-in-memory-length", "max-in-memory-bytes", "target-group-size"}))
        return false;
    return !has_any({"delivery-limit", "acquired-limit", "dead-letter-strategy"});
}

/// Returns the user policies (or, with `is_operator`, the operator policies) that may apply to
/// `queue`. RabbitMQ applies only the matching policy with the highest priority, but a tie or a
/// pattern that cannot be evaluated leaves several candidates. A null entry means that possibly no
/// policy matches.
std::vector<const policy*> candidates(const queue_info& queue, const policy_set& all,
                                      bool is_operator) {
    std::vector<const policy*> result;
    std::optional<std::int64_t> highest; // the priority of the best certain match
    for (const policy& each : all.policies) {
        if (each.is_operator != is_operator || !suits_type(each, queue.type, all.facts))
            continue;
        const std::optional<bool> matches = pattern_matches(each.pattern, queue.name);
        if (matches.value_or(true))
            result.push_back(&each);
        if (matches.value_or(false))
            highest = std::max(highest.value_or(each.priority), each.priority);
    }
    std::erase_if(result, [highest](const policy* each) { return each->priority < highest; });
    if (!highest)
        result.push_back(nullptr);
    return result;
}

/// True if `next` replaces `current` as the value of `key`. Values are merged in this order: user
/// policy, operator policy, queue argument. Source: rabbit_policies.erl, merge_policy_value/3, and
/// args_policy_lookup's callers.
bool overrides(const std::string& key, const setting& next, const setting& current, bool is_quorum,
               broker_facts facts) {
    if (next.source == nullptr && is_quorum &&
        (key == "overflow" || key == "delayed-retry-type" ||
         (key == "expires" && facts.policy_overrides_expires)))
        return false;
    return !next.value.is_number() || next.value <= current.value;
}

queue_settings merge_settings(const queue_info& queue, std::initializer_list<const policy*> applied,
                              broker_facts facts) {
    queue_settings result{{}, queue.type == "quorum"};
    const auto add = [&](const std::string& key, const setting& next) {
        if (key == "delivery-limit" && next.value < 0 && facts.can_disable_delivery_limit)
            return; // no limit
        setting& current = result.values.try_emplace(key, next).first->second;
        if (overrides(key, next, current, result.is_quorum, facts))
            current = next;
    };
    for (const policy* source : applied)
        if (source != nullptr)
            for (const auto& each : source->definition.items())
                add(each.key(), {each.value(), source});
    for (const auto& each : queue.arguments.items())
        if (each.key().starts_with("x-"))
            add(each.key().substr(2), {each.value()});
    return result;
}

std::optional<std::regex> compile_pattern(const std::string& pattern) {
    // Matches the syntax that std::regex accepts, but reads differently from PCRE: most escaped
    // letters, possessive quantifiers, a class that starts with ']', and '^' in a lookahead that is
    // not at the start.
    static const std::regex differences(
        R"(\\(?![dDsSwW])[A-Za-z0-9]|[*+?}]\+|\[\^?\]|[^^]\(\?[=!](\^|.*[^\[]\^))");
    constexpr std::size_t pattern_size_max = 2'000; // std::regex is recursive
#if defined(__GLIBCXX__)
    constexpr auto syntax =
        std::regex::nosubs | std::regex_constants::__polynomial; // no backtracking
#else
    constexpr auto syntax = std::regex::nosubs;
#endif
    try {
        if (pattern.size() > pattern_size_max || std::regex_search(pattern, differences))
            return std::nullopt;
        if (pattern.starts_with("(?i)"))
            return std::regex(pattern.substr(4), syntax | std::regex::icase);
        return std::regex(pattern, syntax);
    } catch (const std::regex_error&) {
        return std::nullopt;
    }
}

} // namespace

std::string spell_value(const std::string& key, const setting& entry) {
    const nlohmann::json& value = entry.value;
    if (value.is_string())
        return "'" + printable(value.get<std::string>()) + "'";
    if ((key == "expires" || key == "message-ttl") && value.is_number_integer())
        return spell_duration(std::chrono::milliseconds{value.get<std::int64_t>()});
    return value.dump() + (key == "max-length-bytes" ? " bytes" : "");
}

std::string describe_setting(const std::string& key, const setting& entry,
                             const std::string& queue) {
    const std::string value = spell_value(key, entry);
    if (entry.source == nullptr)
        return std::format("queue '{}' was declared with x-{} {}", queue, key, value);
    return std::format("{}policy '{}' sets {} to {}", entry.source->is_operator ? "operator " : "",
                       printable(entry.source->name), key, value);
}

bool queue_settings::has(const std::string& key, const std::string& value) const {
    const auto found = values.find(key);
    return found != values.end() && found->second.value == value;
}

bool queue_settings::rejects_when_full() const {
    return has("overflow", "reject-publish") ||
           (!is_quorum && has("overflow", "reject-publish-dlx"));
}

std::optional<bool> pattern_matches(const std::string& pattern, const std::string& name) {
    thread_local std::map<std::string, std::optional<std::regex>> compiled;
    if (!compiled.contains(pattern))
        compiled[pattern] = compile_pattern(pattern);
    const std::optional<std::regex>& expression = compiled[pattern];
    return expression ? std::optional(std::regex_search(name, *expression)) : std::nullopt;
}

std::vector<queue_settings> possible_settings(const queue_info& queue, const policy_set& all) {
    std::vector<queue_settings> result;
    for (const policy* user_policy : candidates(queue, all, false))
        for (const policy* operator_policy : candidates(queue, all, true))
            result.push_back(merge_settings(queue, {user_policy, operator_policy}, all.facts));
    return result;
}

} // namespace taskwire::tools::management
