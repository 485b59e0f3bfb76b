#include <commands/topology/policy_audit.hpp>

#include <common/cli/shell_word.hpp>
#include <common/cli/suggested_command.hpp>
#include <common/encoding/table_json.hpp>
#include <common/encoding/text.hpp>
#include <queues/broker/policy.hpp>
#include <queues/broker/related_queues.hpp>

#include <taskwire/printable.hpp>

#include <algorithm>
#include <format>
#include <map>
#include <set>

namespace taskwire::tools::topology {

namespace {

using management::policy;
using management::policy_set;

struct audited_queue {
    management::queue_info info;
    queue_role role;
    std::string label;        // the queue's name, or a pattern such as "mails.retry.*"
    std::string failed_queue; // the failed queue of the work queue that this queue belongs to
};

/// Returns the role and the label of `queue`, or nothing if it does not belong to `owner`.
std::optional<std::pair<queue_role, std::string>> classify(const management::queue_info& queue,
                                                           const work_queue_names& owner,
                                                           const std::string& limit_name) {
    const std::string& name = queue.name;
    if (name == owner.work)
        return {{queue_role::work, name}};
    if (name == owner.failed)
        return {{queue_role::failed, name}};
    if (is_lease_of(owner.work, name) && is_timer_queue(name))
        return {{queue_role::lease, owner.work + ".lease.*"}};
    if (is_timer_queue(name) && owner_of(name) == owner.work)
        return {{queue_role::retry, owner.work + ".retry.*"}};
    if (name.starts_with(owner.work + ".reply.") && is_reply_queue(name))
        return {{queue_role::reply, owner.work + ".reply.*"}};
    if (name == schedule_queue_of(owner.work) &&
        queue.arguments.contains("x-single-active-consumer"))
        return {{queue_role::schedule, name}};
    if (name == (limit_name.empty() ? owner.work : limit_name) + ".shared-rate.starts")
        return {{queue_role::starts, name}};
    return std::nullopt;
}

/// Returns the queues that belong to the work queues in `options`, ordered by role. They include
/// existing and planned queues. Lease and reply queues get random names, so an example of each is
/// added.
std::vector<audited_queue> audited_queues(const topology_options& options,
                                          std::vector<management::queue_info> listed,
                                          std::vector<planned_queue> planned) {
    const std::string example_id = "0a1b2c3d-4e5f-4a6b-8c7d-8e9f0a1b2c3d";
    constexpr std::chrono::minutes example_lease_time{10};
    for (const work_queue_names& each : options.queues) {
        if (each.work.size() <= work_queue_name_size_max())
            planned.push_back(plan_lease(each.work, example_id, example_lease_time));
        planned.push_back(plan_reply_queue(each.work, example_id));
    }
    for (const planned_queue& each : planned) {
        const nlohmann::json arguments = to_json(each.arguments().view());
        if (std::ranges::count(listed, each.name(), &management::queue_info::name) == 0)
            listed.push_back({each.name(), arguments.value("x-queue-type", "classic"), arguments});
    }
    std::vector<audited_queue> result;
    for (const work_queue_names& owner : options.queues)
        for (const management::queue_info& each : listed)
            if (const auto kind = classify(each, owner, options.limit_name))
                result.push_back({each, kind->first, kind->second, owner.failed});
    std::ranges::sort(result, {},
                      [](const audited_queue& each) { return std::tie(each.role, each.label); });
    return result;
}

/// One key of a policy, or one argument of a queue, with its effects on the audited queues.
struct cause {
    std::string key;
    management::setting setting;
    std::string queue;                                           // one of the affected queues
    std::map<const policy_rule*, std::set<std::string>> effects; // the queues' labels, by rule
    bool is_finding = false;
    bool is_certain = false;
};

/// Returns the settings to which a rule applies, keyed by their headlines in the report.
std::map<std::string, cause> find_causes(const std::vector<audited_queue>& queues,
                                         const policy_set& policies) {
    std::map<std::string, cause> result;
    for (const audited_queue& queue : queues) {
        const bool may_be_foreign =
            queue.role == queue_role::work || queue.role == queue_role::failed;
        const auto possibilities = possible_settings(queue.info, policies);
        std::map<std::string, std::size_t> occurrences;
        for (const management::queue_settings& settings : possibilities) {
            for (const auto& [key, setting] : settings.values) {
                const policy_rule* rule = find_rule(
                    key, queue.role, {setting.value, settings, queue.failed_queue, policies.facts});
                if (rule == nullptr || (setting.source == nullptr && !may_be_foreign))
                    continue;
                const std::string headline = describe_setting(key, setting, queue.info.name);
                cause& found = result[headline];
                found.key = key;
                found.setting = setting;
                found.queue = queue.info.name;
                found.effects[rule].insert(queue.label);
                found.is_finding |= rule->level == rule_level::finding;
                found.is_certain |= ++occurrences[headline] == possibilities.size();
            }
        }
    }
    return result;
}

/// Adds to `causes` the findings of `others` that have the same key as a finding in `causes`. A
/// user policy and an operator policy can set the same key, so correcting one would expose the
/// other.
void add_masked(std::map<std::string, cause>& causes, const std::map<std::string, cause>& others) {
    for (const auto& other : others) {
        const auto masks = [&other](const auto& each) {
            return each.second.is_finding && each.second.key == other.second.key;
        };
        if (other.second.is_finding && std::ranges::any_of(causes, masks))
            causes.insert(other);
    }
}

/// The recommended policy for all audited queues, with an unused name and the highest priority.
policy plan_safe_policy(const topology_options& options, const policy_set& existing) {
    std::set<std::string> patterns;
    for (const auto& [work, failed] : options.queues) {
        patterns.insert(work_queue_pattern(work));
        if (failed != failed_queue_of(work))
            patterns.insert("^" + quoted_for_pattern(failed) + "$");
    }
    if (!options.limit_name.empty())
        patterns.insert("^" + quoted_for_pattern(options.limit_name + ".shared-"));
    policy result{.name = options.queues.front().work,
                  .pattern = joined(patterns, "|"),
                  .apply_to = "queues",
                  .priority = 100,
                  .definition = safe_policy_definition(existing.facts)};
    while (std::ranges::count(existing.policies, result.name, &policy::name) > 0)
        result.name += "-safe";
    for (const policy& each : existing.policies)
        result.priority = std::max(result.priority - 1, each.priority) + 1;
    return result;
}

std::string command_to_set(const policy& wanted, const std::string& vhost) {
    return std::format("rabbitmqctl set_{}policy {} --priority {} --apply-to {} {}",
                       wanted.is_operator ? "operator_" : "", vhost_option(vhost), wanted.priority,
                       shell_word(wanted.apply_to),
                       shell_operands({wanted.name, wanted.pattern, wanted.definition.dump()}));
}

/// Returns the command that fixes a finding which the `safe` policy does not correct, because the
/// finding comes from a queue argument or an operator policy.
std::string other_fix(const cause& found, const policy& safe, const std::string& vhost) {
    if (found.setting.source == nullptr)
        return suggested_command("move", "--create " +
                                             shell_operands({found.queue, found.queue + "-new"})) +
               "  # then use that queue instead";
    policy narrowed = *found.setting.source;
    narrowed.pattern = std::format("^(?!{}).*(?:{})", safe.pattern, narrowed.pattern);
    return command_to_set(narrowed, vhost) + "  # exempts these queues; or ask your provider";
}

std::string describe_cause(const std::string& headline, const cause& found) {
    std::string text = std::format("\n{}: {}\n", found.is_finding ? "finding" : "note", headline);
    if (!found.is_certain)
        text += "  cannot tell whether this applies: policies have the same priority, or a pattern "
                "that taskwire cannot evaluate\n";
    const std::string value = spell_value(found.key, found.setting);
    for (const auto& [rule, labels] : found.effects)
        text += std::format("  {}: {}\n", joined(labels, ", "),
                            std::vformat(rule->effect, std::make_format_args(value)));
    return text;
}

void audit_queue_limit(const std::vector<planned_queue>& planned, const vhost_facts& vhost,
                       policy_report& report) {
    constexpr std::size_t temporary_count = 4; // for the roll call, a lease, its marker, replies
    std::size_t needed = vhost.queues.size() + temporary_count;
    for (const planned_queue& each : planned)
        if (std::ranges::count(vhost.queues, each.name(), &management::queue_info::name) == 0)
            ++needed;
    if (!vhost.queue_limit || needed <= *vhost.queue_limit)
        return;
    ++report.finding_count;
    report.text += std::format(
        "\nfinding: the vhost's limit max-queues is {0}; it has {1} queues, and can need {2}\n"
        "  no task is lost, but retries, delays and long tasks stall or fail without their queues\n"
        "  fix: rabbitmqctl set_vhost_limits {3} '{{\"max-queues\":{2}}}'"
        "  # add the vhost's other limits\n",
        *vhost.queue_limit, vhost.queues.size(), needed, vhost_option(vhost.name));
}

} // namespace

policy_report audit_policies(const topology_options& options,
                             const std::vector<planned_queue>& planned, const vhost_facts& vhost) {
    const std::vector<audited_queue> queues = audited_queues(options, vhost.queues, planned);
    policy_set corrected = vhost.policies;
    const policy& safe = corrected.policies.emplace_back(plan_safe_policy(options, vhost.policies));
    std::map<std::string, cause> remaining = find_causes(queues, corrected);
    const std::string safe_fix =
        command_to_set(safe, vhost.name) + "  # replaces all other user policies on these queues";

    policy_set user_policies = vhost.policies;
    std::erase_if(user_policies.policies, [](const policy& each) { return each.is_operator; });
    std::map<std::string, cause> causes = find_causes(queues, vhost.policies);
    add_masked(causes, find_causes(queues, user_policies));
    add_masked(causes, remaining);

    policy_report report;
    for (const auto& [headline, found] : causes) {
        report.text += describe_cause(headline, found);
        if (!found.is_finding)
            continue;
        ++report.finding_count;
        const bool persists = remaining[headline].is_finding;
        report.text += std::format(
            "  fix: {}\n", printable(persists ? other_fix(found, safe, vhost.name) : safe_fix));
    }
    audit_queue_limit(planned, vhost, report);
    if (report.finding_count == 0)
        report.text += "\nno policy or limit of this broker loses or hides tasks in these queues\n";
    return report;
}

} // namespace taskwire::tools::topology
