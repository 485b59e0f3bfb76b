#include <commands/worker/connections.hpp>

#include <queues/broker/advice.hpp>

#include <algorithm>

namespace taskwire::tools::worker {

connections::connections(const strand& executor, const connect_options& target,
                         const worker_options& options, const scheduling::scheduler& tasks,
                         reporter& log)
    : connection_pool(executor, target, options.shared, log),
      tasks_(tasks),
      may_overflow_(std::ranges::any_of(options.queues, [&target](const queue_choice& each) {
          // The size of the broker's error text, without the names of the queue and the vhost.
          constexpr std::size_t refusal_size_max = 140;
          return refusal_may_overflow(each.name, target, refusal_size_max);
      })) {
    on_blocked(purpose::control, [&log](bool is_alarm, std::string_view reason) {
        log.warning(describe_blocked(is_alarm, reason));
    });
    on_sharing(purpose::control, [this, &log](const error& refusal) {
        log.warning_once("cannot open a second connection: " +
                         advise(refusal, make_advice_context({}, broker(), {})).problem +
                         "; using the first, where a memory or disk alarm can hold up all tasks");
    });
}

asio::awaitable<side_channel> connections::open_side_channel(request_risk risk) {
    const bool is_safe =
        !may_overflow_ &&
        (risk == request_risk::none || (risk == request_risk::without_leader && tasks_.is_idle()));
    const sharing rule = is_safe || risk == request_risk::alarm ? sharing::allowed : sharing::never;
    if (!is_short_of_channels()) {
        try {
            pooled_channel opened;
            if (is_safe &&
                (control_.is_blocked() || (risk == request_risk::none && may_use_main())))
                opened.handle = co_await main().open_channel();
            else
                opened = co_await open_channel(purpose::control, rule);
            co_return side_channel(control_, opened);
        } catch (const error& fault) {
            if (!make_room(fault))
                throw;
        }
        co_await await_closed_channels();
    }
    co_await connection_for(purpose::control, rule);
    co_return side_channel(control_);
}

/// Tests the permission to publish with a message whose expiration is invalid. The broker refuses
/// that message in any case, so monitoring sees no unroutable message. The error code shows whether
/// the user may publish, because the broker checks the permission before the expiration.
/// Source: RabbitMQ, rabbit_channel.erl.
asio::awaitable<std::string> connections::find_publish_refusal() {
    if (may_publish_)
        co_return "";
    const spec::basic::properties probe{.expiration = "-1"};
    const publish_outcome outcome = co_await control_.publish("", probe, "");
    may_publish_ = outcome.code() == reply_code::precondition_failed;
    co_return outcome.code() == reply_code::access_refused ? outcome.text() : "";
}

} // namespace taskwire::tools::worker
