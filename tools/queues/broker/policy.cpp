#include <queues/broker/policy.hpp>

#include <common/cli/shell_word.hpp>

#include <format>

namespace taskwire::tools {

std::string quoted_for_pattern(std::string_view text) {
    std::string result;
    for (const char c : text) {
        if (std::string_view(R"(\^$.|?*+()[]{})").contains(c))
            result += '\\';
        result += c;
    }
    return result;
}

std::string work_queue_pattern(const std::string& queue) {
    return "^" + quoted_for_pattern(queue) + R"(($|\.(failed|retry|lease|reply|schedule|shared-)))";
}

nlohmann::json safe_policy_definition(const broker_facts& facts) {
    constexpr int dead_node_delay_ms = 5'000;
    nlohmann::json definition{{"overflow", "reject-publish"}};
    if (facts.keeps_dead_node_deliveries)
        definition["consumer-disconnected-timeout"] = dead_node_delay_ms;
    return definition;
}

std::string safe_policy(const std::string& queue, const std::string& vhost,
                        const broker_facts& facts) {
    const std::string pattern = work_queue_pattern(queue);
    return std::format("rabbitmqctl set_policy {} --priority 100 --apply-to queues {}",
                       vhost_option(vhost),
                       shell_operands({queue, pattern, safe_policy_definition(facts).dump()}));
}

} // namespace taskwire::tools
