#include <commands/worker/services/roll_call_responder.hpp>

#include <common/encoding/json_text.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/roll_call.hpp>

#include <asio/detached.hpp>

#include <format>
#include <utility>

namespace taskwire::tools::worker {

namespace {

constexpr std::size_t question_count_max = 1'000;
constexpr std::size_t question_bytes_max = std::size_t{1} << 20U;
/// Answers go only to direct reply-to, so that a roll call cannot make the worker write to a queue.
constexpr std::string_view direct_reply_prefix = "amq.rabbitmq.reply-to.";
/// RabbitMQ 4 takes a minute to answer the declaration of a queue whose node has crashed. So the
/// worker waits only this long, and then uses the standby queue. The shorter time applies if the
/// worker has listened for roll calls before.
constexpr std::chrono::seconds first_declare_time_max{5};
constexpr std::chrono::seconds later_declare_time_max{2};

/// True if another attempt cannot succeed: a permission is missing, a queue limit is reached, a
/// foreign queue has the name, or the broker closes the connection because it allows no classic
/// queues.
bool is_final_refusal(const error& fault) {
    if (is_channel_error(fault) || is_away(fault))
        return fault.code() != reply_code::not_found && !is_away(fault);
    return fault.reason() != nullptr && fault.reason()->method == spec::queue::declare::id;
}

} // namespace

roll_call_responder::roll_call_responder(const service_context& context, pause_watch& pause,
                                         const monitor& reports, std::size_t queue, std::string id)
    : service(context.executor),
      context_(context),
      pause_(pause),
      reports_(reports),
      queue_(context.queues[queue]),
      id_(std::move(id)),
      probe_(context, queue_, [this] { leave_standby_queue(); }),
      address_(roll_call_queue_of(queue_.name)),
      tried_(context.executor) {}

void roll_call_responder::set_channel_allowed(bool is_allowed) {
    is_channel_allowed_ = is_allowed;
    if (!is_allowed)
        stop_listening();
    wake();
}

asio::awaitable<void> roll_call_responder::run() {
    scheduling::backoff backoff{std::chrono::milliseconds{200}, std::chrono::seconds{30}};
    while (!is_stopped() && !has_given_up_) {
        try {
            if (may_listen() && context_.outages.is_connected())
                co_await listen();
        } catch (const error& fault) {
            on_failure(fault);
        } catch (const queue_name_error&) {
            has_given_up_ = has_given_up_ || !is_on_standby();
        }
        if (std::exchange(questions_, {}))
            backoff.reset();
        pause_.set_announced(false);
        if (!may_listen() && !is_stopped() && std::exchange(has_unused_queue_, false))
            co_await delete_if_unused();
        on_tried();
        if (may_listen() && must_return() && context_.outages.is_connected())
            continue;
        if (may_listen())
            co_await sleep_for(backoff.next());
        else if (!has_given_up_)
            co_await sleep();
    }
    on_tried();
}

/// Gives up on roll calls after a final refusal, but not if it concerns the standby queue:
/// QUEUE.roll-call may still work.
void roll_call_responder::on_failure(const error& fault) {
    context_.pool.make_room(fault);
    const bool is_final = is_final_refusal(fault) && !is_on_standby();
    has_given_up_ = has_given_up_ || is_final;
    if (is_final && !is_channel_error(fault))
        context_.log.warning_once(
            "the broker closes the connection at the queue of the roll call, so taskwire "
            "status does not see this worker; --no-roll-call avoids the attempt");
    else if (!is_stopped() && !must_return())
        context_.log.detail(
            std::format("not answering roll calls of '{}': {}", queue_.name, fault.what()));
}

void roll_call_responder::on_tried() {
    has_tried_ = true;
    tried_.now();
}

asio::awaitable<void> roll_call_responder::await_first_try(clock::time_point deadline) {
    if (!has_tried_)
        co_await tried_.wait_until(deadline);
}

void roll_call_responder::stop_listening() {
    probe_.cancel();
    if (questions_)
        questions_.close(asio::detached);
}

void roll_call_responder::leave_standby_queue() {
    context_.log.detail(std::format("the node of '{}' is back", roll_call_queue_of(queue_.name)));
    stop_listening();
    wake();
}

/// Declares QUEUE.roll-call, or the standby queue while QUEUE.roll-call is unavailable, and stores
/// the name in `address_`.
asio::awaitable<void> roll_call_responder::choose_queue() {
    if (!probe_.is_waiting()) {
        address_ = roll_call_queue_of(queue_.name);
        try {
            co_await declare_queue(has_listened_ ? later_declare_time_max : first_declare_time_max);
            co_return;
        } catch (const error& fault) {
            if (!is_away(fault) || !may_listen())
                throw;
        }
        context_.log.detail(std::format("'{}' is unavailable; answering roll calls on '{}'",
                                        address_, standby_queue_of(queue_.name)));
        probe_.start();
    }
    address_ = standby_queue_of(queue_.name);
    co_await declare_queue(connection_pool::answer_time_max);
}

/// The queue is durable because RabbitMQ 4.3 refuses transient ones.
asio::awaitable<void> roll_call_responder::declare_queue(std::chrono::milliseconds time_max) {
    const planned_queue plan = plan_roll_call_queue(address_);
    const timed_declare request{{.queue = plan.name(),
                                 .durable = true,
                                 .auto_delete = true,
                                 .arguments = plan.arguments().view()},
                                time_max};
    const side_channel channel = co_await context_.pool.open_side_channel();
    co_await channel.request(request);
    has_unused_queue_ = true;
}

asio::awaitable<void> roll_call_responder::listen() {
    co_await choose_queue();
    const consumer_options options{.prefetch_count = 0,
                                   .no_ack = true,
                                   .delivery_count_max = question_count_max,
                                   .delivery_bytes_max = question_bytes_max};
    if (may_listen())
        questions_ = co_await context_.pool.main().open_consumer(address_, options);
    if (!may_listen())
        co_return;
    has_unused_queue_ = false;
    has_listened_ = true;
    co_await pause_.check(); // a pause may have been announced while nobody listened
    pause_.set_announced(true);
    on_tried();
    while (may_listen() && !must_return()) {
        delivery question = co_await questions_.next();
        co_await answer(std::move(question));
    }
}

/// Queues the answer without waiting until it is sent, because the next question may announce a
/// pause.
asio::awaitable<void> roll_call_responder::answer(delivery question) {
    if (!question.properties().reply_to.value_or("").starts_with(direct_reply_prefix))
        co_return;
    if (pause_in_question(question.body()) == !context_.tasks.is_paused(queue_.number)) {
        context_.intake.call(&scheduling::scheduler::await_pause_check, queue_.number);
        co_await pause_.check();
    }
    if (unanswered_.size() == question_count_max)
        co_return;
    std::optional<cancel_progress> progress;
    if (auto request = cancel_in_question(question.body()))
        progress = context_.intake.on_cancel_request(queue_.number, *std::move(request), id_);
    unanswered_.push_back({std::move(question), std::move(progress)});
    if (unanswered_.size() == 1)
        asio::co_spawn(context_.executor, send_answers(), escalate);
}

/// Tries a second time if the worker itself has closed the control connection meanwhile, as
/// shared_limit::check_permission() does.
asio::awaitable<void> roll_call_responder::send_answers() {
    for (bool is_first_try = true; !unanswered_.empty(); is_first_try = false) {
        try {
            co_await publish_answers();
        } catch (const error& fault) {
            const bool is_closed_locally =
                fault.code() == errc::connection_closed || fault.code() == errc::channel_closed;
            if (is_first_try && is_closed_locally && may_listen())
                continue;
            unanswered_.clear();
            if (!is_stopped())
                context_.log.detail("cannot answer taskwire status: " +
                                    advise(fault, queue_.context).problem);
        }
    }
}

asio::awaitable<void> roll_call_responder::publish_answers() {
    const side_channel channel = co_await context_.pool.open_side_channel(request_risk::alarm);
    const broker_facts facts = co_await context_.counter.facts();
    table headers;
    // Monitoring takes an unroutable message for a lost one, so the answer is also routed to the
    // roll-call queue. Workers ignore that copy.
    if (facts.counts_direct_replies_as_unroutable)
        headers.append("BCC", array().append(address_));
    for (; !unanswered_.empty(); unanswered_.pop_front()) {
        worker_report report = reports_.report_on(queue_.number);
        report.id = id_;
        report.cancel = unanswered_.front().cancel;
        std::string body;
        append_json(body, to_json(report));
        const spec::basic::properties request = unanswered_.front().message.properties();
        const spec::basic::properties properties{.content_type = "application/json",
                                                 .headers = headers.view(),
                                                 .correlation_id = request.correlation_id};
        co_await channel.publish(request.reply_to.value_or(""), properties, body);
    }
}

/// Deletes the roll-call queue unless it has a consumer. Auto-delete does not remove a queue that
/// never had a consumer, and the queue would count towards the broker's queue limit.
asio::awaitable<void> roll_call_responder::delete_if_unused() {
    const std::string name = address_;
    const spec::queue::delete_ request{.queue = name, .if_unused = true};
    try {
        const side_channel channel = co_await context_.pool.open_side_channel();
        co_await channel.request(request);
    } catch (const error& fault) {
        context_.log.detail(std::format("'{}' stays: {}", name, fault.what()));
    }
}

/// The deletion also cancels the consumers of other workers. Those workers hit the queue limit when
/// they declare the queue again, and give up too.
asio::awaitable<bool> roll_call_responder::give_up_queue() {
    if (!questions_ || std::exchange(has_given_up_, true))
        co_return false;
    probe_.cancel();
    const std::string name = address_;
    const spec::queue::delete_ request{.queue = name};
    co_await context_.pool.control().request(request);
    context_.log.warning(std::format("the broker's queue limit is reached; deleted '{}' to make "
                                     "room, so taskwire status no longer sees the workers",
                                     name));
    co_return true;
}

} // namespace taskwire::tools::worker
