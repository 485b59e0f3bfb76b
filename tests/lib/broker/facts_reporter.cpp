// Prints what taskwire concludes about a broker, for facts_test.py. Each line is "NAME VALUE".
//
//   facts URL                       the facts of a connection
//   update-secret URL SECRET        whether the broker accepts that request
//   refusal CODE CLASS METHOD TEXT  what the library and the tools read from an error
#include <array>
#include <iostream>
#include <string>
#include <vector>

#include <asio/thread_pool.hpp>
#include <asio/use_future.hpp>

#include <queues/broker/errors.hpp>
#include <taskwire/connection.hpp>
#include <taskwire/proto/refusal.hpp>

namespace {

using namespace taskwire;

template <class Value>
void print(std::string_view name, const Value& value) {
    std::cout << std::boolalpha << name << ' ' << value << '\n';
}

/// A new fact breaks this binding. Once it is printed, the test demands its probe.
void print_facts(const detail::broker_facts& facts) {
    const auto& [default_limit, kept_count, requeue, acquired_limit, delivery_time, limit,
                 negative_limit, expiry, priority, timeout, dead_node, leak, classic_timeout, stall,
                 expires, locator, tuning, deaths, race, direct_replies, secret, dead_letters] =
        facts;
    print("has_default_delivery_limit", default_limit);
    print("dead_letters_keep_count", kept_count);
    print("has_free_requeue", requeue);
    print("has_acquired_limit", acquired_limit);
    print("honours_delivery_time", delivery_time);
    print("can_disable_delivery_limit", limit);
    print("discards_at_negative_limit", negative_limit);
    print("priorities_delay_expiry", expiry);
    print("default_priority", int{priority});
    print("honours_consumer_timeout", timeout);
    print("keeps_dead_node_deliveries", dead_node);
    print("leaks_own_dead_letters", leak);
    print("classic_has_consumer_timeout", classic_timeout);
    print("cancel_stalls_standby", stall);
    print("policy_overrides_expires", expires);
    print("classic_skips_locator_policy", locator);
    print("classic_skips_quorum_tuning_policy", tuning);
    print("ignores_published_deaths", deaths);
    print("has_auto_delete_race", race);
    print("counts_direct_replies_as_unroutable", direct_replies);
    print("has_update_secret", secret);
    print("drops_refused_dead_letters", dead_letters);
}

void print_secret_update(const connection& link, const std::string& secret) {
    try {
        link.update_secret(secret, "a probe", asio::use_future).get();
        print("is_accepted", true);
    } catch (const error& fault) {
        std::cerr << fault.what() << '\n';
        print("is_accepted", false);
    }
}

void print_refusal(const close_reason& reason) {
    constexpr auto refusal_kinds = std::to_array(
        {"unknown", "no_queue", "no_exchange", "no_vhost", "node_down", "different_queue",
         "exclusive_consumer", "reserved_name", "internal_exchange", "no_permission",
         "no_vhost_permission", "queue_limit", "channel_limit", "consumer_limit",
         "connection_limit", "ack_timeout", "size_limit"});
    constexpr std::array queue_kinds{"classic", "stream", "other", "unknown"};
    const tools::refusal_details details = tools::parse_refusal(reason);
    print("kind", refusal_kinds.at(static_cast<std::size_t>(details.kind)));
    print("name", details.name);
    print("owner", details.owner);
    print("permission", details.permission);
    print("limit", details.limit.value_or(0));
    print("size", tools::refused_size(reason.text).value_or(0));
    print("queue_kind",
          queue_kinds.at(static_cast<std::size_t>(tools::parse_queue_kind(reason.text))));
    if (const auto difference = tools::parse_difference(reason.text)) {
        print("argument", difference->name);
        print("value", difference->is_cut ? "cut" : difference->value.value_or("none"));
    }
    print("is_away", proto::is_away_answer(reason));
    print("may_pass_at_login", proto::may_pass_at_login(reason, false));
    print("may_pass_when_restoring", proto::may_pass_when_restoring(reason));
}

} // namespace

int main(int count, char** words) {
    const std::vector<std::string> arguments(words + 1, words + count);
    const auto number = [&](std::size_t index) {
        return static_cast<std::uint16_t>(std::stoi(arguments.at(index)));
    };
    if (arguments.at(0) == "refusal") {
        print_refusal({reply_code{number(1)}, arguments.at(4), true, {number(2), number(3)}});
        return 0;
    }
    asio::thread_pool pool{1};
    const auto options = connect_options::from_uri(arguments.at(1));
    const auto link = connection::connect(pool.get_executor(), options, asio::use_future).get();
    if (arguments.at(0) == "facts")
        print_facts(link.shared().core()->facts());
    else
        print_secret_update(link, arguments.at(2));
    if (!link.reason())
        link.close(asio::use_future).get();
}
