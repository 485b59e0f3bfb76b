#include <queues/browse/queue_pass.hpp>

#include <common/units/number.hpp>
#include <queues/broker/advice_error.hpp>
#include <queues/broker/queues.hpp>

#include <algorithm>
#include <exception>
#include <format>
#include <limits>
#include <utility>

namespace taskwire::tools::browse {

namespace {

// How far a search reads beyond the number of tasks that the queue had at its start.
constexpr std::uint64_t extra_task_count_max = 10'000;
constexpr int extra_round_count_max = 32; // each round can keep a channel open
constexpr std::uint64_t shortfall_margin = 20;
constexpr std::uint64_t head_growth_factor = 8; // each step keeps a channel open

} // namespace

queue_pass::queue_pass(connection_pool& pool, reporter& log)
    : log_(log),
      probe_changed_(pool.executor()),
      copies_(pool, purpose::copies),
      signals_(pool.executor()) {
    pool.on_blocked(purpose::copies, std::bind_front(&queue_pass::on_blocked, this));
}

asio::awaitable<pass_end> queue_pass::run(client main_client, pass_plan plan) {
    plan_ = std::move(plan);
    if (plan_.outlet == nullptr)
        plan_.outlet = &copies_;
    reader_ = std::make_unique<queue_reader>(main_client, plan_.queue);
    returner_ = std::make_unique<returner>(main_client, *reader_, copies_, marks_, log_,
                                           plan_.queue, plan_.keeping, plan_.requeues);
    pass_end end = pass_end::read;
    std::exception_ptr thrown;
    try {
        const broker_facts facts = co_await broker_facts_of(main_client);
        end = co_await prepare(plan_.requeues.is_classic() ? 0 : facts.default_priority);
        if (end == pass_end::read)
            co_await read_all();
    } catch (const error&) {
        thrown = std::current_exception();
    } catch (const advice_error&) {
        thrown = std::current_exception();
    }
    co_await close();
    if (thrown)
        std::rethrow_exception(thrown);
    co_return end;
}

asio::awaitable<pass_end> queue_pass::prepare(int default_priority) {
    if (refusal_may_overflow(plan_.queue, copies_.broker(), not_found_text_size)) {
        const auto counts = co_await read_counts(copies_, plan_.queue);
        if (!counts)
            co_return pass_end::no_such_queue;
    }
    if (!co_await reader_->open())
        co_return pass_end::no_such_queue;
    overtaking_ = overtaking(default_priority, reader_->count().value_or(0));
    if (plan_.keeping.may_have_workers && reader_->has_company())
        overtaking_.limit_shortfall(0);
    if (plan_.limit)
        reader_->limit(*plan_.limit);
    const std::uint64_t count = reader_->count().value_or(0);
    if (plan_.head_size < std::min<std::uint64_t>(count, queue_reader::held_count_max) &&
        !plan_.requeues.is_counted() && !reader_->has_company())
        reader_->set_head_size(plan_.head_size);
    if (plan_.approve) {
        if (!co_await plan_.approve())
            co_return pass_end::not_approved;
    }
    co_await returner_->prepare();
    co_await check_copying();
    co_return pass_end::read;
}

/// Throws if copies are needed but cannot be published. The check comes before the first message is
/// taken, because a message that needs a copy cannot safely be put back without one.
asio::awaitable<void> queue_pass::check_copying() {
    // A queue that seems empty may only have a busy leader. It is known to be empty only if the
    // leader's count has set the reader's limit to 0.
    const bool needs_copies =
        plan_.requeues.needs_copies() && !plan_.is_unchecked && reader_->may_read();
    if (!needs_copies && (plan_.on_alarm == alarm_rule::ignore || reader_->seems_empty()))
        co_return;
    std::optional<advice> obstacle = co_await probe();
    if (!obstacle || (!has_alarm_ && !needs_copies)) // publishing a copy will report the error
        co_return;
    const bool must_publish = has_alarm_ && plan_.on_alarm == alarm_rule::refuse;
    if (needs_copies || must_publish ||
        (plan_.on_alarm == alarm_rule::requeue_if_unchecked && !plan_.is_unchecked)) {
        obstacle->problem += std::format(", so no task was read from '{}'", plan_.queue);
        if (!must_publish)
            obstacle->remedy += std::format(
                "{}--unchecked requeues the tasks instead of copying them, which can {}",
                obstacle->remedy.empty() ? "" : "; ",
                needs_copies ? "drop them if the queue has a delivery limit" : "count as a crash");
        throw advice_error(*obstacle);
    }
    if (plan_.keeping.prefers_copies)
        log_.warning(obstacle->problem + "; the remaining tasks are requeued instead of copied");
    returner_->requeue_only();
}

// --- alarms and signals

void queue_pass::on_blocked(bool is_blocked, std::string_view reason) {
    alarm_reason_ = reason;
    probe_changed_.now();
    if (!is_started_) // prepare() reports an alarm at the start
        return;
    log_.warning(describe_blocked(is_blocked, reason));
    if (is_blocked)
        log_.warning_once("if this run ends before the alarm does, some tasks may be duplicated");
}

/// Returns why no copy could be published.
///
/// Detects a memory or disk alarm by publishing a probe, because the broker sends
/// connection.blocked only to a connection that publishes. The probe is unroutable, because the
/// broker stores a blocked message when the alarm ends, even if the connection has closed. The
/// probe needs a body: the broker blocks after the content header, so an empty message is still
/// routed, and its basic.return can overtake connection.blocked.
asio::awaitable<std::optional<advice>> queue_pass::probe() {
    const advice_context context = make_advice_context(log_.tool(), copies_.broker(), plan_.queue);
    try {
        co_await copies_.ready();
    } catch (const error& fault) {
        co_return advise(fault, context);
    }
    const auto result = std::make_shared<std::optional<publish_outcome>>();
    copies_.publish("", {}, "?", [this, result](const publish_outcome& outcome) {
        result->emplace(outcome);
        probe_changed_.now();
    });
    while (!*result && !copies_.is_blocked()) // until the confirm timeout at most
        co_await probe_changed_.wait();
    const publish_outcome outcome = result->value_or(publish_outcome{});
    std::optional<advice> obstacle;
    has_alarm_ = copies_.is_blocked();
    if (has_alarm_)
        obstacle = {std::format("the broker has a memory or disk alarm ({})", alarm_reason_),
                    "try again when the alarm has ended", exit_code::temporary};
    else if (outcome.what() != publish_outcome::kind::returned && !outcome.confirmed())
        obstacle = advise(outcome.code(), outcome.text(), context);
    // If tasks leave the queue through another channel, this connection is closed, so that the
    // user's connection limit leaves room for that channel's connection.
    if (obstacle || plan_.outlet != &copies_)
        co_await copies_.disconnect();
    co_return obstacle;
}

/// Stops the pass at the first signal. A second signal kills the process, and the broker then
/// requeues all unacknowledged tasks.
void queue_pass::on_signal(int number) {
    signal_ = number;
    signals_.release();
    skip_rest();
    reader_->stop();
    for (control_channel* const each : {&copies_, plan_.outlet})
        if (each->is_blocked()) // no confirm would come
            each->close();
}

// --- reading

asio::awaitable<void> queue_pass::read_all() {
    is_started_ = true;
    signals_.start([this](int number) { on_signal(number); });
    co_await read_round();
    std::uint64_t slack = 0; // for tasks that arrive between the count and the round
    for (int round = 0; may_have_missed_tasks(); ++round) {
        const std::uint64_t unread = co_await count_unread();
        const std::uint64_t extra = reader_->read() - reader_->count().value_or(0);
        was_overtaken_ = unread > 0 && (reader_->has_stopped() || extra >= extra_task_count_max ||
                                        round == extra_round_count_max);
        if (unread == 0 || was_overtaken_)
            break;
        // A worker that polls, or has just started, was not counted as a consumer, so missing tasks
        // may simply have been taken. The search for them therefore covers only the present
        // backlog, with a margin for further arrivals.
        if (plan_.keeping.may_have_workers)
            overtaking_.limit_shortfall(reader_->read() + 2 * unread + shortfall_margin);
        // The rounds start small, because a copy that is read again loses its place.
        reader_->read_on(std::min({unread + slack, extra + 1, extra_task_count_max - extra}));
        if (unread <= extra + 1)
            slack = 2 * slack + 1;
        co_await read_round();
    }
    if (plan_.conclude)
        co_await plan_.conclude();
    co_await returner_->finish();
}

/// Reads as many tasks as the reader expects. Afterwards no delivery is on its way.
asio::awaitable<void> queue_pass::read_round() {
    auto task = co_await next();
    while (task) {
        co_await visit(std::move(*task));
        task = co_await next();
    }
    co_await plan_.outlet->drain();
    task = co_await reader_->surplus();
    while (task) {
        if (!take_repeat(*task)) {
            if (may_have_missed_tasks() && !reader_->has_stopped())
                co_await visit(std::move(*task));
            else
                keep(std::move(*task));
        }
        task = co_await reader_->surplus();
    }
}

asio::awaitable<void> queue_pass::visit(read_task task) {
    if (plan_.is_search)
        overtaking_.on_task(task.message);
    if (reader_->head_size() > 0)
        count_to_read_ =
            reader_->has_read_all() ? 0 : plan_.requeues.count_to_read_after(task.message);
    return plan_.visit(std::move(task));
}

bool queue_pass::may_have_missed_tasks() const {
    const std::uint64_t count = reader_->count().value_or(0);
    return reader_->read() >= count && !reader_->is_exhausted() && signal_ == 0 && !is_chased_ &&
           overtaking_.may_hide_tasks();
}

/// Counts the ready tasks that are not our copies. Another consumer takes urgent copies before the
/// unread tasks, so those copies may be gone.
asio::awaitable<std::uint64_t> queue_pass::count_unread() {
    const auto ready = co_await reader_->count_now();
    std::uint64_t unread = ready.value_or(std::numeric_limits<std::uint32_t>::max());
    for (const auto& [priority, count] : returner_->queued_copies())
        if (!reader_->has_company() || !overtaking_.is_urgent(priority))
            unread -= std::min(unread, count);
    co_return unread;
}

asio::awaitable<std::optional<read_task>> queue_pass::next() {
    while (true) {
        if (reader_->head_size() > 0)
            review_head();
        if (reader_->head_size() == 0 && skips_rest_ && !returner_->needs_the_rest())
            reader_->stop();
        auto task = co_await reader_->next();
        if (task) {
            show_progress();
            if (!take_repeat(*task))
                co_return task;
        } else if (reader_->is_full()) {
            if (plan_.make_room)
                co_await plan_.make_room();
            co_await returner_->make_room();
        } else {
            co_return std::nullopt;
        }
    }
}

/// The head is the first part of the queue, which the command expects to need; see
/// pass_plan::head_size. At its end, this function stops the pass, extends the head, or continues
/// as an ordinary pass.
void queue_pass::review_head() {
    const std::uint64_t read = reader_->read();
    const bool is_at_end = read >= reader_->head_size() || reader_->has_read_all();
    if (!is_at_end && reader_->can_hold_more())
        return;
    reader_->set_head_size(0);
    if (!is_at_end || !(plan_.limit || skips_rest_))
        return;
    if (count_to_read_ == 0) {
        returner_->prefer_requeues();
        reader_->stop();
    } else if (reader_->can_hold_more()) {
        // The first step is small, because the next pass has to read all that this one has read.
        const std::uint64_t step =
            read == plan_.head_size ? count_to_read_ : read * head_growth_factor;
        reader_->set_head_size(read + std::min(step, queue_reader::held_count_max - read));
    }
}

/// If this pass has already read and republished the task, moves the task to the returner and
/// returns true.
bool queue_pass::take_repeat(read_task& task) {
    has_overlapped_ = has_overlapped_ || marks_.is_from_overlapping_run(task.message.headers());
    const run_marks::origin origin = marks_.origin_of(task.message.headers());
    if (origin == run_marks::origin::unseen)
        return false;
    if (origin == run_marks::origin::recopied) { // stop, or two passes would copy forever
        is_chased_ = true;
        reader_->stop();
    }
    overtaking_.on_repeat(task.message);
    returner_->add_repeat(std::move(task));
    if (overtaking_.has_passed_end() && reader_->count() && reader_->read() >= reader_->count())
        reader_->stop(); // the pass was reading beyond the initial count
    return true;
}

void queue_pass::show_progress() {
    const auto now = redrawn_line::clock::now();
    if (log_.line().due(now)) {
        log_.line().update(std::format("{} of {} read", grouped(reader_->read()),
                                       grouped(reader_->expected_count())),
                           now);
    }
}

/// Waits for outstanding confirms, and requeues the tasks that are still unacknowledged.
asio::awaitable<void> queue_pass::close() {
    co_await plan_.outlet->drain();
    co_await copies_.drain();
    co_await copies_.disconnect();
    returner_->keep_all();
    const bool are_back =
        co_await reader_->close(plan_.keeping.may_have_workers && !returner_->takes_risk());
    if (!are_back)
        returner_->on_missing_tasks();
    signals_.stop();
    log_.line().erase();
}

} // namespace taskwire::tools::browse
