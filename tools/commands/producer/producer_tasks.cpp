#include <commands/producer/producer.hpp>

#include <common/task_format/format.hpp>
#include <common/units/duration.hpp>
#include <queues/broker/errors.hpp>

#include <utility>

/// The producer's steps for each task: waiting for room, publishing, and handling the outcome.
namespace taskwire::tools::producer {

namespace {

/// Reading pauses while this many bytes of output are pending.
constexpr std::size_t congestion_size = std::size_t{1} << 20U;

} // namespace

bool producer::is_rejects_reader_behind() const {
    return rejects_.pending() >= congestion_size;
}

bool producer::has_room(const input_task& task) const {
    return !lacks_delay_queue(task.content.overrides) && !is_full(task.content.body.size());
}

asio::awaitable<void> producer::await_room(const input_task& task) {
    if (lacks_delay_queue(task.content.overrides))
        co_await add_delay_queues(task.content.overrides);
    while (!input_.is_stopped() && is_full(task.content.body.size()))
        co_await changed_.wait();
}

bool producer::is_full(std::size_t size) const {
    if (blocked_ || overdue_ || !doubtful_.is_empty() ||
        (results_ && !results_->replies().prepare()) ||
        (output_ && output_->pending() >= congestion_size) || is_rejects_reader_behind())
        return true;
    return ledger_.outstanding() > 0 &&
           (ledger_.outstanding() >= options_.window_count ||
            ledger_.outstanding_bytes() + size > options_.window_bytes);
}

bool producer::lacks_delay_queue(const task_overrides* task) const {
    return task != nullptr &&
           target_.lacks_delay_queue(messages_.start_for(task), messages_.priority_for(task));
}

/// Declares the delay queues that a line of --jsonl needs and no earlier line has needed. All
/// earlier tasks get their outcomes first, so that no publish is in flight during the declarations.
asio::awaitable<void> producer::add_delay_queues(const task_overrides* task) {
    while (!input_.is_stopped() &&
           (ledger_.outstanding() > 0 || blocked_ || !watch_.is_connected()))
        co_await changed_.wait();
    if (input_.is_stopped())
        co_return;
    try {
        std::function<asio::awaitable<void>()> prepare = [this, task] {
            return target_.prepare_delay_queues(client_, messages_.start_for(task),
                                                messages_.priority_for(task));
        };
        co_await watch_.repeat_until_done(std::move(prepare));
    } catch (const error& fault) {
        on_lost(advise(fault, context_));
    } catch (const queue_name_error& too_long) {
        report_.fail(
            {too_long.what(), "delayed tasks need a QUEUE with a shorter name", exit_code::usage});
    }
    if (report_.has_failed())
        stop();
}

void producer::take(input_task& task) {
    const bool has_pieces = task.source != nullptr && task.source->too_large;
    if (task.source != nullptr && !has_pieces)
        rejects_.remember(*task.source, task.tracked);
    const bool is_unsent = input_.is_stopped() && !has_pieces;
    if (!is_unsent) {
        if (!task.refusal)
            return publish(task);
        report_.on_refused(*task.refusal);
    }
    const std::uint64_t number = task.tracked.number;
    ledger_.add(std::move(task.tracked));
    settle(number, is_unsent ? task_outcome::unsent : task_outcome::refused);
}

/// Writes a piece of an oversized record to the --rejects file. That file is in input order, so all
/// earlier tasks are settled first.
asio::awaitable<void> producer::take_piece(const record& piece) {
    while (awaits_confirms() || awaits_results() ||
           (is_rejects_reader_behind() && !input_.is_stopped()))
        co_await changed_.wait();
    if (results_) { // tasks that are no longer awaited must be written first
        ledger_.abandon_outcomes();
        ledger_.abandon_results();
    }
    rejects_.settle_piece(piece);
}

void producer::publish(input_task& task) {
    task_message message = messages_.build(task.content, std::chrono::system_clock::now());
    const std::uint64_t number = task.tracked.number;
    task.tracked.size = task.content.body.size();
    if (message.has_own_route)
        task.tracked.routing_key = message.method.routing_key;
    if (options_.print != print_choice::none || results_)
        task.tracked.id = message.id;
    const std::string correlation_id = results_ ? std::to_string(number) : "";
    if (results_) {
        message.properties.reply_to = results_->replies().queue_for(number);
        message.properties.correlation_id = correlation_id;
    }
    ledger_.add(std::move(task.tracked));
    auto done = [this, number](const publish_outcome& outcome) {
        on_outcome(number, outcome, doubtful_tasks::attempt::first);
    };
    if (task.movable_body != nullptr) // a large file is not copied
        publisher_.publish(message.method, message.properties, std::move(*task.movable_body), done);
    else
        publisher_.publish(message.method, message.properties, task.content.body, done);
}

void producer::on_outcome(std::uint64_t number, const publish_outcome& outcome,
                          doubtful_tasks::attempt attempt) {
    const tracked_task* const task = ledger_.find_outstanding(number);
    if (task == nullptr)
        return; // the producer has stopped waiting for this task's outcome
    if (outcome.may_be_duplicated())
        report_.on_repeated();
    // A return or nack may only mean that the queue is unavailable for now. doubtful_ checks the
    // queue, and decides whether to publish the task again.
    using kind = publish_outcome::kind;
    if ((outcome.what() == kind::returned || outcome.what() == kind::nacked) &&
        !options_.exchange && task->routing_key.empty())
        return doubtful_.add(client_, {number, outcome, attempt});
    if (outcome.confirmed() && attempt != doubtful_tasks::attempt::first)
        watch_.on_queue_back();
    settle(number, explain(*task, outcome));
}

void producer::on_found(const doubtful_tasks::task& task, doubtful_tasks::finding found,
                        doubtful_tasks::attempt next) {
    switch (found) {
    case doubtful_tasks::finding::try_again:
        publisher_.publish_again(task.outcome,
                                 [this, key = task.key, next](const publish_outcome& outcome) {
                                     on_outcome(key, outcome, next);
                                 });
        return changed_.now();
    case doubtful_tasks::finding::was_meant:
        if (const tracked_task* const sent = ledger_.find_outstanding(task.key))
            settle(task.key, explain(*sent, task.outcome));
        return;
    case doubtful_tasks::finding::unknown:
        return settle(task.key, task_outcome::unknown);
    }
}

/// Converts the library's outcome to a task_outcome, and reports why if the task was not confirmed.
task_outcome producer::explain(const tracked_task& task, const publish_outcome& outcome) {
    using kind = publish_outcome::kind;
    switch (outcome.what()) {
    case kind::confirmed:
        return task_outcome::confirmed;
    case kind::returned:
        report_.on_returned(task, outcome.text());
        return task_outcome::returned;
    case kind::nacked:
        report_.on_nacked(task);
        return task_outcome::nacked;
    case kind::unknown:
    case kind::refused:
        break;
    }
    if (outcome.code() == errc::request_timed_out) {
        if (!std::exchange(overdue_, true))
            publisher_.ready([this](std::error_code) {
                overdue_ = false;
                changed_.now();
            });
        report_.on_unconfirmed(task,
                               "not confirmed within " + spell_duration(options_.confirm_timeout));
        return task_outcome::unknown;
    }
    if (outcome.what() == kind::refused && refused_size(outcome.text())) {
        const advice explanation = advise(outcome.code(), outcome.text(), context_);
        report_.on_unconfirmed(task, explanation.problem, explanation.remedy);
        return task_outcome::refused;
    }
    if (is_message_refused(outcome) || outcome.code() == errc::window_full) {
        const std::string header = options_.reading.format != input_format::jsonl &&
                                           outcome.code() == errc::header_exceeds_frame_max
                                       ? messages_.describe_largest_header()
                                       : std::string{};
        report_.on_unconfirmed(task, header.empty() ? outcome.text() : header);
        return task_outcome::refused;
    }
    if (link_ == link_state::needed)
        on_lost(advise(outcome.code(), outcome.text(), context_));
    return task_outcome::unknown;
}

void producer::settle(std::uint64_t number, task_outcome outcome) {
    ledger_.on_outcome(number, outcome);
    if (results_)
        results_->on_outcome(outcome);
    if (options_.errors_max && ledger_.counts().errors() >= *options_.errors_max)
        stop();
    changed_.now();
}

/// Stops the run because publishing cannot continue. Every task in flight fails with the same
/// error, so only the first call is reported.
void producer::on_lost(const advice& why) {
    if (link_ != link_state::needed)
        return;
    link_ = link_state::lost;
    report_.on_interrupted(why,
                           why.code != exit_code::unavailable && why.code != exit_code::temporary);
    stop();
}

} // namespace taskwire::tools::producer
