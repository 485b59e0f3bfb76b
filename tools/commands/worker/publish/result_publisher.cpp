#include <commands/worker/publish/result_publisher.hpp>

#include <common/input/json_task.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/task_parser.hpp>
#include <common/task_format/trace_context.hpp>
#include <common/units/duration.hpp>
#include <queues/broker/queues.hpp>

#include <chrono>
#include <format>
#include <utility>

namespace taskwire::tools::worker {

using scheduling::publish_result;

namespace {

constexpr std::size_t missing_queue_count_max = 1'000;
constexpr std::size_t short_error_size = 200;
constexpr std::uint8_t persistent_delivery = 2;

bool is_direct(std::string_view reply_to) {
    return reply_to.starts_with("amq.rabbitmq.reply-to");
}

/// A chained task belongs to the same trace as its parent, and carries its baggage.
task_properties inherited_from(const delivery& parent) {
    const auto text_of = [headers = parent.headers()](std::string_view name) {
        const auto value = headers.find(name);
        return value ? value->as_string().value_or("") : "";
    };
    task_properties result;
    add_trace_context(result.headers, text_of(trace_parent_header), text_of(trace_state_header));
    if (const std::string_view baggage = text_of(baggage_header); !baggage.empty())
        result.headers.emplace_back(baggage_header, baggage);
    return result;
}

} // namespace

asio::awaitable<publish_result> result_publisher::publish(scheduling::outgoing message,
                                                          std::shared_ptr<const delivery> task,
                                                          std::string id) {
    const bool is_reply = message.to == scheduling::destination::reply_queue;
    const std::string queue =
        is_reply ? std::string(task->properties().reply_to.value_or("")) : options_.next_queue;
    publish_result result = publish_result::failed;
    try {
        if (is_reply)
            result = co_await send_reply(*message.result, *task, id);
        else
            result = co_await send_next_task(message, *task, id);
    } catch (const error& fault) {
        const advice_context context = make_advice_context(log_.tool(), control_.broker(), queue);
        warn(queue, advise(fault, context).problem);
    }
    co_return result;
}

asio::awaitable<publish_result> result_publisher::send_reply(const scheduling::run_result& result,
                                                             const delivery& task,
                                                             const std::string& id) {
    const spec::basic::properties request = task.properties();
    const std::string queue(request.reply_to.value_or(""));
    reply_status status{.task_id = id,
                        .error = is_success(result) ? std::nullopt
                                                    : std::optional<std::string_view>(result.error),
                        .exit_status = result.exit_status,
                        .attempt = static_cast<std::int64_t>(attempt_of(request)),
                        .stderr_tail = result.stderr_tail};
    table headers = make_reply_headers(status);
    spec::basic::properties properties{.headers = headers.view(),
                                       .delivery_mode = persistent_delivery,
                                       .correlation_id = request.correlation_id.value_or(id)};
    const std::string_view body = result.output ? result.output->bytes : std::string_view{};
    const auto call_timeout = call_timeout_of(task);
    if (failing_.needs_check(queue, clock::now(), call_timeout))
        co_await check_availability(queue);
    publish_outcome outcome = co_await control_.publish(queue, properties, body);
    if (outcome.code() == errc::header_exceeds_frame_max) {
        status.stderr_tail = {};
        if (status.error)
            status.error = status.error->substr(0, short_error_size);
        headers = make_reply_headers(status);
        properties.headers = headers.view();
        outcome = co_await control_.publish(queue, properties, body);
    }
    if (is_direct(queue) && outcome.code() == reply_code::internal_error) {
        // RabbitMQ 3.10 closes the connection if it cannot decode a direct reply-to address.
        warn(queue, "the broker does not accept this name");
        co_return publish_result::refused;
    }
    if (outcome.confirmed())
        failing_.forget(queue);
    const bool was_returned = outcome.what() == publish_outcome::kind::returned;
    if (!was_returned && outcome.what() != publish_outcome::kind::nacked)
        co_return judge(queue, outcome);
    co_return co_await check_reply_queue(queue, was_returned, call_timeout);
}

/// Decides what happens to a reply that the broker has returned or nacked. The broker does that
/// even if the queue's node is merely down, so the reply is discarded only if no caller is waiting:
/// its queue is gone, or its call has timed out. Direct reply-to has no queue to check.
asio::awaitable<publish_result>
result_publisher::check_reply_queue(std::string queue, bool was_returned,
                                    failing_replies::optional_timeout call_timeout) {
    if (was_returned && (missing_reply_queues_.contains(queue) || is_direct(queue)))
        co_return publish_result::confirmed;
    // Check the timeout before asking about the queue. RabbitMQ 4 answers slowly for the queue of a
    // stopped node, and not at all after a crash.
    const refused_reply verdict = failing_.on_refused(queue, clock::now(), call_timeout);
    if (verdict == refused_reply::fail)
        co_return publish_result::undeliverable;
    if (verdict == refused_reply::discard) {
        std::string text = std::format(
            "'{}' still refuses replies; discarding those whose calls have timed out", queue);
        if (text != warning_)
            log_.warning(warning_ = std::move(text));
        co_return publish_result::confirmed;
    }
    if (!was_returned && is_reply_queue(queue)) {
        warn(queue, "its node may be down, or the queue may be full");
        co_return publish_result::failed;
    }
    bool is_absent = false;
    try {
        co_await count_replies(queue);
    } catch (const error& fault) {
        if (is_away(fault)) {
            warn(queue, "the queue is unavailable; its node may be down");
            co_return publish_result::failed;
        }
        if (!is_channel_error(fault))
            throw;
        is_absent = was_returned || is_missing(fault);
    }
    if (!is_absent) {
        warn(queue, "the broker refuses the reply; the queue may be full");
        // A reply queue that taskwire has declared fills up while its caller reconnects, so the
        // refusal is temporary.
        co_return is_reply_queue(queue) ? publish_result::failed : publish_result::refused;
    }
    failing_.forget(queue);
    if (missing_reply_queues_.size() == missing_queue_count_max)
        missing_reply_queues_.clear();
    if (missing_reply_queues_.insert(queue).second)
        log_.detail(std::format("there is no queue '{}', so its replies are discarded", queue));
    co_return publish_result::confirmed;
}

/// The replies to one queue share one check, which can take until its request times out.
asio::awaitable<void> result_publisher::check_availability(std::string queue) {
    const async_mutex::guard turn = co_await availability_check_.lock();
    if (!failing_.needs_check(queue, clock::now()))
        co_return;
    bool is_available = false;
    try {
        // A quorum queue without a leader answers too, but with neither messages nor consumers.
        const queue_counts counts = co_await count_replies(queue);
        is_available = counts.ready > 0 || counts.consumers > 0;
    } catch (const error& fault) {
        if (is_away(fault))
            log_.warning(std::format("the reply queue '{}' is unavailable; its tasks keep their "
                                     "slots for up to {} in all (--reply-timeout)",
                                     queue, spell_duration(options_.reply_timeout.unavailable)));
        else
            log_.detail(std::format("cannot check '{}': {}", queue, fault.what()));
    }
    failing_.on_checked(queue, is_available);
}

/// Uses a side channel, so that the results of other tasks do not wait behind this request. Any
/// producer can choose the queue's name, so a refusal must not be able to close the main
/// connection.
asio::awaitable<queue_counts> result_publisher::count_replies(std::string queue) {
    const bool is_risky = is_direct(queue) || refusal_may_overflow(queue, control_.broker());
    const side_channel channel =
        co_await pool_.open_side_channel(is_risky ? request_risk::always : request_risk::none);
    co_return co_await read_queue_counts(channel, queue);
}

/// Publishes one chained task. Even a delayed task goes straight to the --then queue; the worker
/// that receives it there postpones it.
asio::awaitable<publish_result>
result_publisher::send_next_task(const scheduling::outgoing& message, const delivery& parent,
                                 const std::string& id) {
    std::string_view body = message.result->output->next_tasks.at(message.position);
    json_task_reader reader({});
    if (options_.next_format == chain_format::jsonl) {
        reader.read(body); // output_capture has validated the line
        body = reader.body();
    }
    const task_overrides& overrides = reader.settings();
    const std::string derived_id = chained_id(id, message.position + 1);
    const std::string_view next_id = message_id_of(overrides.properties).value_or(derived_id);
    const auto now = std::chrono::system_clock::now();
    task_properties common = inherited_from(parent);
    common.is_line = options_.next_format == chain_format::lines;
    property_builder builder(common);
    builder.make(next_id, static_cast<std::uint64_t>(std::chrono::system_clock::to_time_t(now)), {},
                 {.not_before_ms = postpone(overrides.start, now).not_before_ms});
    const spec::basic::properties& properties = builder.overlay(overrides.properties);
    const publish_outcome outcome =
        co_await control_.publish(options_.next_queue, properties, body);
    if (outcome.what() != publish_outcome::kind::returned)
        co_return judge(options_.next_queue, outcome);
    if (clock::now() < next_check_at_) // check once for a burst of returned tasks
        co_return publish_result::failed;
    next_check_at_ = clock::now() + std::chrono::seconds{1};
    if (!co_await ensure_next_queue())
        warn(options_.next_queue,
             "the queue does not exist; remove --must-exist to have it created");
    co_return publish_result::failed;
}

/// A nack from a full --then queue is never final: the worker waits and tries again.
publish_result result_publisher::judge(const std::string& queue, const publish_outcome& outcome) {
    if (outcome.confirmed())
        return publish_result::confirmed;
    if (outcome.code() == reply_code::access_refused) {
        on_forbidden_(advise(outcome.code(), outcome.text(),
                             make_advice_context(log_.tool(), control_.broker(), queue)));
        return publish_result::forbidden;
    }
    warn(queue, outcome.what() == publish_outcome::kind::nacked
                    ? "the broker nacks tasks; the queue may be full, or its node may be down"
                    : outcome.text());
    return is_message_refused(outcome) ? publish_result::refused : publish_result::failed;
}

asio::awaitable<bool> result_publisher::ensure_next_queue() {
    const std::string& queue = options_.next_queue;
    try {
        co_await read_queue_counts(control_, queue);
        co_return true;
    } catch (const error& fault) {
        if (is_away(fault))
            warn(queue, "the queue is unavailable");
        if (fault.code() == reply_code::access_refused || is_away(fault))
            co_return true; // publishing will report any problem
        if (fault.code() != reply_code::not_found)
            throw;
    }
    if (options_.shared.must_exist)
        co_return false;
    const std::string failed_queue = failed_queue_of(queue);
    co_await create_failed_queue(control_, failed_queue);
    co_await declare(control_, plan_work_queue(queue, options_.shared.type, failed_queue));
    log_.info(describe_new_queue(queue, failed_queue));
    co_return true;
}

void result_publisher::warn(const std::string& queue, const std::string& problem) {
    std::string text =
        std::format("cannot publish a result to '{}': {}; trying again", queue, problem);
    if (text != warning_)
        log_.warning(warning_ = std::move(text));
}

} // namespace taskwire::tools::worker
