#include <commands/topology/policy_audit.hpp>

#include <taskwire/detail/broker/broker_version.hpp>

#include <doctest/doctest.h>

#include <array>
#include <format>
#include <fstream>

namespace taskwire::tools::topology {

namespace {

std::string verdict_under(std::vector<management::policy> policies) {
    topology_options options;
    options.queues = {{"mails", "mails.failed"}};
    const policy_report report = audit_policies(
        options, {plan_work_queue("mails", queue_type::quorum, "mails.failed")},
        {"/", {}, {std::move(policies), taskwire::detail::facts_for({4, 3, 0})}, {}});
    if (report.finding_count == 0)
        return "safe";
    return report.text.find("cannot tell") == std::string::npos ? "unsafe" : "unknown";
}

management::policy expiring(const char* pattern, int priority, const char* apply_to = "all") {
    return {"expiring", pattern, apply_to, priority, {{"expires", 172'800'000}}};
}

management::policy harmless(const char* pattern, int priority) {
    return {"harmless", pattern, "all", priority, {{"overflow", "reject-publish"}}};
}

} // namespace

TEST_CASE("the manual has the table of policy rules") {
    const std::array names{"work", "retry", "lease", "failed", "reply", "schedule", "shared rate"};
    std::string expected;
    for (const policy_rule& rule : policy_rules()) {
        std::string roles;
        for (const queue_role role : rule.roles)
            roles.append(roles.empty() ? "" : ", ")
                .append(names.at(static_cast<std::size_t>(role)));
        expected += std::format("| `{}` | {} | {} | {} |\n", rule.key, roles,
                                std::vformat(rule.effect, std::make_format_args("X")),
                                rule.level == rule_level::finding ? "**finding**" : "note");
    }
    std::ifstream page(TASKWIRE_POLICY_PAGE);
    std::string found;
    for (std::string line; std::getline(page, line);)
        if (line.starts_with("| `"))
            found += line + "\n";
    CHECK(found == expected);
}

TEST_CASE("only the matching policy with the highest priority counts") {
    CHECK(verdict_under({expiring("", -1), harmless("^mails", 0)}) == "safe");
    CHECK(verdict_under({expiring("", 1), harmless("^mails", 0)}) == "unsafe");
    CHECK(verdict_under({expiring("", 0), harmless("^mails$", 1)}) == "unsafe"); // the leases
    CHECK(verdict_under({expiring("", 0), harmless("", 0)}) == "unknown");
    CHECK(verdict_under({expiring("", 0, "exchanges"), expiring("", 0, "classic_queues")}) ==
          "safe");
    CHECK(verdict_under({expiring("", 0, "quorum_queues")}) == "unsafe");
}

TEST_CASE("an acquired-limit is a finding where it drops messages") {
    topology_options options;
    options.queues = {{"mails", "mails.failed"}};
    const management::policy limit{"limit", "", "all", 0, {{"acquired-limit", 3}}};
    const vhost_facts vhost{
        "/", {{"mails", "quorum"}}, {{limit}, taskwire::detail::facts_for({4, 5, 0})}, {}};
    CHECK(audit_policies(options, {}, vhost).text.contains("dropped after more than 3 requeues"));
    CHECK(verdict_under({{"limit", "", "all", 0, {{"acquired-limit", 3}}}}) == "safe");
    CHECK(verdict_under(
              {{"limit", "", "classic_queues", 0, {{"acquired-limit", 3}, {"expires", 1000}}}}) ==
          "safe");
}

TEST_CASE("a pattern that cannot be evaluated is reported only if it matters") {
    CHECK(verdict_under({expiring("(?<!x)$", 0)}) == "unknown");
    CHECK(verdict_under({expiring("", 0), harmless("(?<!x)$", 1)}) == "unknown");
    CHECK(verdict_under({expiring("(?<!x)$", 0), harmless("", 1)}) == "safe");
    CHECK(verdict_under({harmless("(?<!x)$", 0)}) == "safe");
}

TEST_CASE("patterns are evaluated as in PCRE, or not at all") {
    using management::pattern_matches;
    for (const char* each :
         {"", R"(^(?!amq\.).*)", R"(\.\d+$)", "(?i)^MAILS", "^[^.]+.retry", "^(?!^a|^b).*(?:^m)"})
        CHECK_MESSAGE((pattern_matches(each, "mails.retry.10") == true), std::string(each));
    for (const char* each : {"^mails$", "^(?!mails)", "^((?!retry).)*$", "MAILS"})
        CHECK_MESSAGE((pattern_matches(each, "mails.retry.10") == false), std::string(each));
    for (const char* each : {R"(\Amails)", R"(\Qm\E)", "m.*+0", "[]m]", "(?>m)", "m(?!^a)", "("})
        CHECK_MESSAGE(!pattern_matches(each, "mails.retry.10").has_value(), std::string(each));
    CHECK((pattern_matches("^(a+)+$", std::string(200, 'a') + "!") != true)); // and it returns
}

} // namespace taskwire::tools::topology
