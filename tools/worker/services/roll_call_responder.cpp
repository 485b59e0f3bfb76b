#include <worker/services/roll_call_responder.hpp>

#include <encoding/json_text.hpp>
#include <io/escalate.hpp>
#include <task_format/message_id.hpp>
#include <task_format/roll_call.hpp>

#include <asio/co_spawn.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace taskwire::tools::worker {

namespace {

constexpr std::chrono::seconds joining_time_max{1};
constexpr std::size_t question_count_max = 1'000;
constexpr std::size_t question_bytes_max = std::size_t{1} << 20U;
/// A question must not make the worker write to a queue.
constexpr std::string_view direct_reply_prefix = "amq.rabbitmq.reply-to.";

/// A missing permission, a limit on queues, channels or connections, or a foreign queue.
bool is_final_refusal(const error& fault) {
    return fault.code() == reply_code::access_refused || fault.code() == reply_code::not_allowed ||
           fault.code() == reply_code::precondition_failed ||
           fault.code() == reply_code::resource_locked;
}

} // namespace

roll_call_responder::roll_call_responder(const strand& executor, const driver& tasks, carrier& by,
                                         const connection_watch& connection, pause_watch& pauses,
                                         const monitor& reports, reporter& log)
    : strand_(executor),
      driver_(tasks),
      by_(by),
      connection_(connection),
      pauses_(pauses),
      reports_(reports),
      log_(log),
      tried_(executor) {}

asio::awaitable<void> roll_call_responder::start() {
    id_ = uuid_source().next();
    by_.on_queue_limit([this] { return free_a_queue(); });
    for (std::size_t queue = 0; queue < driver_.queues().size(); ++queue) {
        queues_.push_back({wake_up(strand_)});
        asio::co_spawn(strand_, serve(queue), escalate);
    }
    const auto end = std::chrono::steady_clock::now() + joining_time_max;
    while (!std::ranges::all_of(queues_, &queue_state::has_tried) &&
           std::chrono::steady_clock::now() < end)
        co_await tried_.wait_until(end);
}

void roll_call_responder::on_reconnected() {
    for (queue_state& each : queues_)
        each.next_try.now();
}

void roll_call_responder::stop() {
    is_stopped_ = true;
    on_reconnected();
}

void roll_call_responder::on_tried(std::size_t queue) {
    queues_[queue].has_tried = true;
    tried_.now();
}

asio::awaitable<void> roll_call_responder::serve(std::size_t queue) {
    queue_state& own = queues_[queue];
    const std::string& name = driver_.queues()[queue].name;
    scheduling::backoff pause{std::chrono::milliseconds{200}, std::chrono::seconds{30}};
    while (!is_stopped_ && !own.has_given_up) {
        try {
            planned_queue plan = plan_roll_call_queue(name);
            if (connection_.is_connected())
                co_await listen(queue, std::move(plan));
        } catch (const error& fault) {
            own.has_given_up = own.has_given_up || is_final_refusal(fault);
            if (!is_stopped_)
                log_.detail(
                    fmt::format("not answering roll calls of '{}': {}", name, fault.what()));
        } catch (const queue_name_error&) {
            own.has_given_up = true;
        }
        if (std::exchange(own.is_listening, false))
            pause.reset();
        else if (own.has_given_up && own.has_declared)
            co_await delete_if_unused(queue);
        pauses_.set_announced(queue, false);
        on_tried(queue);
        if (!is_stopped_ && !own.has_given_up)
            co_await own.next_try.wait_for(pause.next());
    }
}

/// Ends only with an error. The queue is durable because RabbitMQ 4.3 refuses transient ones.
asio::awaitable<void> roll_call_responder::listen(std::size_t queue, planned_queue plan) {
    const spec::queue::declare order{.queue = plan.name(),
                                     .durable = true,
                                     .auto_delete = true,
                                     .arguments = plan.arguments().view()};
    co_await by_.request(order);
    queues_[queue].has_declared = true;
    const consumer_options options{.prefetch_count = 0,
                                   .no_ack = true,
                                   .delivery_count_max = question_count_max,
                                   .delivery_bytes_max = question_bytes_max};
    const consumer questions = co_await by_.open_consumer(plan.name(), options);
    queues_[queue].is_listening = true;
    co_await pauses_.check(queue); // it may have changed while nobody could announce that
    pauses_.set_announced(queue, true);
    on_tried(queue);
    while (!is_stopped_) {
        delivery question = co_await questions.next();
        co_await answer(queue, std::move(question));
    }
}

asio::awaitable<void> roll_call_responder::answer(std::size_t queue, delivery question) {
    const spec::basic::properties asked = question.properties();
    if (!asked.reply_to || !asked.reply_to->starts_with(direct_reply_prefix))
        co_return;
    if (pause_in_question(question.body()) == !driver_.tasks().is_paused(queue))
        co_await pauses_.check(queue);
    worker_report report = reports_.report_on(queue);
    report.id = id_;
    std::string body;
    append_json(body, to_json(report));
    const spec::basic::properties properties{.content_type = "application/json",
                                             .correlation_id = asked.correlation_id};
    co_await by_.publish(*asked.reply_to, properties, body);
}

/// Auto-delete does not act on a queue that never had a consumer, and it counts towards a limit.
asio::awaitable<void> roll_call_responder::delete_if_unused(std::size_t queue) {
    const std::string name = roll_call_queue_of(driver_.queues()[queue].name);
    const spec::queue::delete_ order{.queue = name, .if_unused = true};
    try {
        co_await by_.request(order);
    } catch (const error& fault) {
        log_.detail(fmt::format("'{}' stays: {}", name, fault.what()));
    }
}

/// Tasks need their queues more. The other workers then meet the limit, and give up, too.
asio::awaitable<bool> roll_call_responder::free_a_queue() {
    const auto found = std::ranges::find_if(queues_, &queue_state::is_listening);
    if (found == queues_.end())
        co_return false;
    found->has_given_up = true;
    const auto queue = static_cast<std::size_t>(found - queues_.begin());
    const planned_queue plan = plan_roll_call_queue(driver_.queues()[queue].name);
    const spec::queue::delete_ order{.queue = plan.name()};
    co_await by_.request(order);
    log_.warning(fmt::format("the broker's queue limit is reached; deleted '{}' to make room, so "
                             "taskwire status no longer sees the workers",
                             plan.name()));
    co_return true;
}

} // namespace taskwire::tools::worker
