#include <commands/worker/services/shared_limit.hpp>

#include <common/units/duration.hpp>
#include <queues/broker/queues.hpp>

#include <taskwire/printable.hpp>

#include <algorithm>
#include <format>
#include <utility>

namespace taskwire::tools::worker {

namespace {

constexpr std::chrono::seconds record_wait_max{2};
constexpr std::chrono::seconds record_check_interval{1};
constexpr std::chrono::seconds record_retry_pause{5};

} // namespace

shared_limit::shared_limit(const service_context& context, scheduling::permit_pool& pool,
                           std::function<void(const advice&)> on_fatal)
    : service(context.executor),
      context_(context),
      pool_(pool),
      on_fatal_(std::move(on_fatal)),
      client_(context.pool,
              {.queues = plan_limit_queues(context.options.limit_name, pool.limit().is_rate()),
               .records_starts = pool.limit().records_starts(),
               .must_exist = context.options.shared.must_exist,
               .on_lost = [this](const error& fault) { on_failure(fault); }}),
      check_pause_(context.executor),
      recorded_(context.executor),
      record_pause_(context.executor) {}

std::string_view shared_limit::option() const {
    return pool_.limit().is_rate() ? "--shared-rate" : "--shared-jobs";
}

std::string shared_limit::setting() const {
    return std::format("{} {}", option(),
                       pool_.limit().is_rate() ? context_.options.shared_rate_text
                                               : std::to_string(pool_.limit().count));
}

asio::awaitable<void> shared_limit::prepare() {
    try {
        co_await client_.prepare();
    } catch (const error& fault) {
        if (fault.code() == errc::cancelled) // the worker is stopping
            throw;
        on_failure(fault);
    }
}

asio::awaitable<void> shared_limit::run() {
    if (pool_.limit().records_starts())
        asio::co_spawn(context_.executor, keep_records(), escalate);
    if (!pool_.limit().is_rate())
        asio::co_spawn(context_.executor, watch_permits(), escalate);
    while (!is_stopped()) {
        const auto request = pool_.next_request(clock::now());
        if (!request) {
            wakes_at_ = pool_.request_at();
            co_await sleep_until(wakes_at_);
            continue;
        }
        try {
            const std::uint64_t answer = co_await client_.execute(*request);
            if (is_stopped())
                break;
            pool_.on_answer(answer, clock::now());
            if (request->type == scheduling::permit_request::kind::restore)
                on_restored();
            context_.intake.call(&scheduling::scheduler::on_deadline);
        } catch (const error& fault) {
            on_failure(fault);
        }
    }
}

void shared_limit::on_scheduled() {
    if (pool_.request_at() < wakes_at_)
        wake();
    check_.update(pool_.has_running_commands() && client_.can_verify(), clock::now());
    // While no check is due, release the channel for checks. An idle worker opens further channels
    // on its main connection, and those must not exceed the broker's channel limit.
    if (check_.due_at() == scheduling::never)
        release_optional_channel();
    else if (std::exchange(is_check_idle_, false))
        check_pause_.now();
    if (std::exchange(occupied_until_, pool_.occupied_until()) != pool_.occupied_until())
        record_pause_.now();
    if (!is_reached() || std::exchange(has_waited_, true))
        return;
    const std::string& name = context_.options.limit_name;
    std::string text =
        std::format("{} of '{}' is reached; tasks wait in the queue", setting(), name);
    if (pool_.limit().records_starts())
        text += std::format(
            " until an earlier start expires, which takes up to {} unless the rate was slower then",
            format_duration(std::chrono::floor<std::chrono::milliseconds>(pool_.limit().period)));
    context_.log.info(text);
}

// --- the permits of running commands, which a partition can take away unnoticed

asio::awaitable<void> shared_limit::watch_permits() {
    while (!is_stopped()) {
        if (check_.take_expiry(clock::now()))
            on_permits_lost();
        if (clock::now() >= check_.due_at()) {
            check_.on_asked(clock::now());
            if (!std::exchange(is_verifying_, true))
                asio::co_spawn(context_.executor, verify_permits(), escalate);
        }
        is_check_idle_ = check_.due_at() == scheduling::never;
        co_await check_pause_.wait_until(std::min(check_.due_at(), check_.expires_at()));
    }
}

asio::awaitable<void> shared_limit::verify_permits() {
    const bool is_answered = co_await client_.verify();
    is_verifying_ = false;
    if (is_answered)
        check_.on_answer();
}

/// As after any failure, no task starts until the pool has restored its permits.
void shared_limit::on_permits_lost() {
    const std::string silence = std::format("queue '{}' has not answered for {}", client_.queue(),
                                            spell_duration(scheduling::permit_check::silence_max));
    problem_ = std::format("cannot check {}: {}", option(), silence);
    is_reported_ = true;
    context_.log.warning(std::format(
        "{}, so other workers may exceed {}; this worker's node may be down, or cut off from "
        "its cluster (see rabbitmqctl cluster_status)",
        silence, setting()));
    pool_.on_failure(clock::now());
    context_.intake.call(&scheduling::scheduler::on_permits_lost);
}

// --- records of starts, which enforce a slow rate even after this worker has exited

asio::awaitable<void> shared_limit::check_permission() {
    if (!pool_.limit().records_starts() || !client_.is_prepared())
        co_return;
    try {
        const publish_outcome outcome = co_await client_.try_publishing();
        fail_if_forbidden(outcome);
    } catch (const error& fault) {
        context_.log.detail(
            std::format("cannot check the permission to publish: {}", fault.what()));
    }
    // Disconnect, because the test message has blocked the connection if the broker has an alarm.
    co_await context_.pool.control().disconnect();
}

void shared_limit::fail_if_forbidden(const publish_outcome& outcome) {
    if (outcome.code() != reply_code::access_refused)
        return;
    const advice reason = advise(outcome.code(), outcome.text(), context_.queues.front().context);
    on_fatal_(
        {std::format("cannot record starts for {}: {}", setting(), reason.problem),
         "a rate below 55/m or with --shared-burst needs the write permission on 'amq.default'",
         reason.code});
}

asio::awaitable<void> shared_limit::keep_records() {
    while (!is_stopped()) {
        const clock::time_point expires_at = pool_.unrecorded_until(clock::now());
        if (expires_at != scheduling::never) {
            const bool is_recorded = co_await record_start(expires_at);
            if (!is_recorded && !is_stopped())
                co_await record_pause_.wait_for(record_retry_pause);
        } else if (clock::now() >= pool_.occupied_until()) {
            co_await record_pause_.wait();
        } else {
            co_await record_pause_.wait_for(record_check_interval);
            if (!has_unrecorded_start() && problem_.empty() && !is_stopped())
                co_await check_record(pool_.occupied_until());
        }
    }
}

asio::awaitable<bool> shared_limit::record_start(clock::time_point expires_at) {
    std::string obstacle;
    try {
        const auto left = std::max<clock::duration>(expires_at - clock::now(), {});
        const std::string expiration =
            std::to_string(std::chrono::ceil<std::chrono::milliseconds>(left).count());
        const publish_outcome outcome = co_await client_.publish_record(expiration);
        if (outcome.confirmed())
            co_await client_.renew_records();
        if (outcome.confirmed() && !is_stopped()) {
            pool_.on_recorded(expires_at);
            recorded_.now();
            context_.intake.call(&scheduling::scheduler::on_deadline);
            co_return true;
        }
        fail_if_forbidden(outcome);
        obstacle = outcome.text();
    } catch (const error& fault) {
        obstacle = explain(fault).problem;
    }
    if (!is_stopped())
        context_.log.warning_once(
            std::format("cannot record a start for --shared-rate, so the next "
                        "task can start early if this worker exits: {}",
                        obstacle));
    co_return false;
}

/// Warns and records the start again if its record has disappeared early. That is the only sign of
/// a message-ttl policy, because AMQP does not show policies.
asio::awaitable<void> shared_limit::check_record(clock::time_point expires_at) {
    try {
        const std::uint64_t count = co_await client_.count_starts();
        if (count > 0 || is_stopped() || clock::now() + record_check_interval >= expires_at)
            co_return;
    } catch (const error&) { // run() gets the error too, on the same channel
        co_return;
    }
    context_.log.warning_once(
        std::format("the broker has dropped the record of a start early, so {} can be exceeded; "
                    "exempt '{}' from message-ttl policies",
                    setting(), plan_limit_queues(context_.options.limit_name, true).starts.name()));
    co_await record_start(expires_at);
}

// --- the end

asio::awaitable<void> shared_limit::await_last_start() {
    if (!pool_.limit().records_starts())
        co_await recorded_.wait_until(pool_.occupied_until());
    for (bool has_progressed = true; has_progressed && has_unrecorded_start();) {
        const clock::time_point oldest = pool_.unrecorded_until(clock::now());
        const clock::time_point deadline = std::min(oldest, clock::now() + record_wait_max);
        co_await recorded_.wait_until(deadline);
        has_progressed = clock::now() < deadline;
    }
    if (has_unrecorded_start())
        context_.log.warning(std::format("the broker has not confirmed the record of the last "
                                         "start, so the next task can exceed {}",
                                         setting()));
}

void shared_limit::close() {
    check_pause_.now();
    record_pause_.now();
    client_.close();
}

// --- trouble

void shared_limit::on_restored() {
    has_worked_ = true;
    problem_.clear();
    if (client_.uses_main())
        context_.log.warning_once(std::format(
            "the broker refuses a connection for {}, so the worker uses its first; the limit "
            "can now be exceeded after a broker restart",
            option()));
    if (std::exchange(is_reported_, false))
        context_.log.info(std::format("{} can be checked again", option()));
}

void shared_limit::on_main_lost(const error& cause) {
    if (client_.uses_main())
        on_failure(cause);
}

void shared_limit::on_failure(const error& fault) {
    if (is_stopped())
        return;
    pool_.on_failure(clock::now());
    context_.pool.make_room(fault);
    const advice reason = explain(fault);
    problem_ = std::format("cannot check {}: {}", option(), reason.problem);
    const bool is_lasting =
        (is_channel_error(fault) && !is_away(fault)) || fault.code() == errc::channels_exhausted;
    if (!has_worked_ && is_lasting)
        on_fatal_({problem_, reason.remedy, reason.code});
    else if (!std::exchange(is_reported_, true))
        context_.log.warning(problem_ + "; no task starts until that works again");
    context_.intake.call(&scheduling::scheduler::on_deadline);
}

advice shared_limit::explain(const error& fault) const {
    advice_context context = context_.queues.front().context;
    // At a queue limit, the advice is to prune the work queue, so it must name that queue.
    if (fault.code() != reply_code::precondition_failed)
        context.queue = client_.queue();
    advice result = advise(fault, context);
    if (!is_channel_error(fault) || fault.reason() == nullptr)
        return result;
    result.problem = printable(fault.reason()->text); // the broker's text names the queue
    if (fault.code() == reply_code::access_refused)
        result.remedy = std::format("the user needs the configure and read permissions on the "
                                    "queues whose names start with '{}'",
                                    context.queue);
    else if (fault.code() == reply_code::not_found)
        result.remedy = "remove --must-exist, or create the queues that taskwire topology lists";
    else if (kind_of(fault) == refusal_kind::different_queue)
        result.remedy = "delete that queue if nothing else uses it, or give another --shared-limit";
    return result;
}

} // namespace taskwire::tools::worker
