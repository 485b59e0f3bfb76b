#include <commands/topology/definitions.hpp>

#include <common/cli/shell_word.hpp>
#include <common/encoding/table_json.hpp>
#include <common/encoding/text.hpp>
#include <queues/broker/policy.hpp>

#include <algorithm>
#include <format>
#include <string_view>

namespace taskwire::tools::topology {

std::string render_definitions(const std::vector<planned_queue>& queues, const std::string& vhost,
                               const std::vector<binding>& bindings) {
    nlohmann::ordered_json list = nlohmann::ordered_json::array();
    for (const planned_queue& each : queues) {
        list.push_back({{"name", each.name()},
                        {"vhost", vhost},
                        {"durable", true},
                        {"auto_delete", false},
                        {"arguments", to_json(each.arguments().view())}});
    }
    nlohmann::ordered_json all{{"queues", std::move(list)}};
    for (const binding& each : bindings) {
        all["bindings"].push_back({{"source", each.exchange},
                                   {"vhost", vhost},
                                   {"destination", queues.front().name()},
                                   {"destination_type", "queue"},
                                   {"routing_key", each.key},
                                   {"arguments", nlohmann::ordered_json::object()}});
    }
    return all.dump(2, ' ', false, nlohmann::ordered_json::error_handler_t::replace) + "\n";
}

/// The definitions go through a file, because rabbitmqctl may run as another user, and not every
/// version reads stdin. The permissions cover:
/// - configure on the work queue, because only a declaration reveals a queue's arguments;
/// - configure on the queues that the tools declare while they run, such as leases;
/// - read on the retry queues, because a count of zero is verified with basic.get, and because
///   RabbitMQ 4.3 answers a passive declare only if the user has some permission on the queue.
std::string render_commands(const std::vector<planned_queue>& queues, const tenant& whose) {
    std::vector<std::string> configured;
    std::vector<std::string> read;
    for (const auto& [work, failed] : whose.queues) {
        const std::string queue = quoted_for_pattern(work);
        configured.push_back(
            std::format(R"(^{}(\.((lease|reply)\..+|roll-call|paused|schedule))?$)", queue));
        read.push_back(
            std::format(R"(^({0}|{1}|{0}\.((retry|lease|reply)\..+|roll-call|schedule))$)", queue,
                        quoted_for_pattern(failed)));
    }
    for (const limit_queues& each : whose.limits) {
        // The queues of a shared limit expire, so workers need the permission to declare them
        // again.
        read.push_back(
            std::format(R"(^{}(\.waiting|\.starts)?$)", quoted_for_pattern(each.permits.name())));
        configured.push_back(read.back());
    }
    const std::string configurable = joined(configured, "|");
    std::string readable = joined(read, "|");
    std::string writable = R"(^amq\.default$)";
    if (!whose.bindings.empty())
        writable += std::format("|^{}$", quoted_for_pattern(whose.queues.front().work));
    for (const binding& each : whose.bindings)
        readable += std::format("|^{}$", quoted_for_pattern(each.exchange));
    std::string rights =
        std::format("rabbitmqctl set_permissions {} {}", vhost_option(whose.vhost),
                    shell_operands({whose.user, configurable, writable, readable}));
    // The command is printed as a shell comment, which a newline in a name would end.
    std::replace(rights.begin(), rights.end(), '\n', ' ');
    return std::format(R"(# Queues that exist stay as they are.
file=$(mktemp) && chmod 644 "$file"
cat >"$file" <<'END'
{}END
rabbitmqctl import_definitions "$file"
rm "$file"

# The permissions that taskwire needs. They would replace the user's others in this vhost:
# {}
)",
                       render_definitions(queues, whose.vhost, whose.bindings), rights);
}

} // namespace taskwire::tools::topology
