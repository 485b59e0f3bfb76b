#include <commands/failed/inspection.hpp>

#include <commands/failed/copies.hpp>
#include <commands/failed/listing.hpp>
#include <commands/failed/ownership.hpp>
#include <common/cli/suggested_command.hpp>
#include <common/io/confirmation.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/task_parser.hpp>
#include <common/units/number.hpp>
#include <queues/admin/work_queue_pass.hpp>
#include <queues/broker/policy.hpp>
#include <queues/broker/related_queues.hpp>
#include <queues/browse/unknown_outcome.hpp>

#include <algorithm>
#include <chrono>
#include <format>
#include <optional>
#include <utility>

namespace taskwire::tools::failed {

using browse::read_task;

namespace {

std::uint64_t seconds_since_1970() {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return static_cast<std::uint64_t>(
        std::chrono::duration_cast<std::chrono::seconds>(now).count());
}

} // namespace

inspection::inspection(admin::session& session, failed_options& options)
    : session_(session),
      options_(options),
      say_(session.log()),
      context_(session.context(options.failed_queue)),
      pass_(session.pool(), say_),
      search_(options.tasks),
      names_(options.ids),
      now_s_(seconds_since_1970()) {
    if (options.what != action::retry)
        return;
    if (auto address = management::resolve_api(options.api_url, session.broker()))
        api_.emplace(session.pool(), *std::move(address));
}

inspection_result inspection::run() {
    session_.run(work()); // the exit status follows from the result
    return std::move(result_);
}

asio::awaitable<void> inspection::work() {
    std::optional<error> failure;
    try {
        co_await inspect();
    } catch (const error& fault) {
        failure.emplace(fault);
    } catch (const advice_error& fault) {
        fail(fault.reason());
    }
    if (retries_) {
        result_.done += retries_->moved_count();
        result_.not_done += retries_->kept_count();
        has_lost_acks_ |= retries_->has_lost_acks();
        if (const std::optional<advice>& problem = retries_->problem())
            fail(*problem);
    }
    if (failure && options_.changes_tasks() && result_.matched > 0 &&
        failure->code() == errc::request_timed_out)
        fail(advise_on_change(*failure, context_, "list the failed tasks to see which are left"));
    else if (failure)
        fail(advise(*failure, context_));
    report_doubts();
    result_.ended_by = pass_.signal();
    if (has_looked_) {
        if (!result_.is_cut_short() && !result_.has_reached_limit)
            result_.missing = options_.tasks.ids ? search_.missing_ids() : names_.missing();
        result_.ambiguous = names_.ambiguous();
        if (!result_.ambiguous.empty())
            result_.shown.clear();
        if (result_.has_found_none() && say_.verbosity() >= 0)
            co_await count_waiting();
    }
    co_await session_.pool().disconnect(purpose::main);
}

/// Reports lost acknowledgements, and any harm that reading the queue has done. Unlike fail(), this
/// prints its errors even if another problem has been reported before.
void inspection::report_doubts() {
    if (has_lost_acks_)
        session_.fail(advise_on_lost_acks(
            options_.failed_queue,
            options_.what == action::retry
                ? "some tasks may be in both queues, so another retry could run them twice"
                : "list the failed tasks to see which are left"));
    const std::optional<advice> harm = pass_.harm();
    if (harm)
        session_.fail(*harm);
    result_.is_in_doubt |= has_lost_acks_ || harm;
}

asio::awaitable<browse::pass_end> inspection::read_failed_queue() {
    const std::optional<admin::source_queue> source =
        co_await admin::examine_queue(client_, pass_.copies(), options_.failed_queue);
    if (!source)
        co_return browse::pass_end::no_such_queue;
    target_ = std::make_unique<admin::move_target>(session_, session_.pool(), options_.queue,
                                                   options_.is_unchecked, purpose::copies);
    retries_ = std::make_unique<admin::transfer>(
        pass_, *target_,
        admin::transfer_plan{.open_target = std::bind_front(&inspection::open_work_queue, this),
                             .publish = std::bind_front(&inspection::retry, this),
                             .on_moved = std::bind_front(&inspection::count_revived, this),
                             .on_stop = [this] { pass_.skip_rest(); }});
    const broker_facts facts = co_await broker_facts_of(client_);
    co_return co_await pass_.run(client_, make_plan(facts, source->requeues));
}

asio::awaitable<void> inspection::inspect() {
    client_ = co_await session_.pool().open_main();
    co_await correct_names();
    const browse::pass_end end = co_await read_failed_queue();
    if (end == browse::pass_end::no_such_queue)
        co_await explain_missing_queue();
    if (end != browse::pass_end::read)
        co_return;
    has_looked_ = true;
    result_.present = std::max<std::uint64_t>(result_.present, pass_.reader().count().value_or(0));
    if (pass_.reader().read() < result_.present)
        result_.short_ids.allow_for_unknown_ids();
    result_.has_company = pass_.has_company();
    result_.held_elsewhere = pass_.reader().held_elsewhere();
    if (!options_.ids.empty() && names_.missing().empty()) {
        // All the named tasks were found, so it does not matter whether other tasks were missed.
        result_.has_company = false;
        result_.held_elsewhere = 0;
        result_.skipped.clear();
    } else if (pass_.was_overtaken() && !pass_.skips_rest() &&
               !admin::check_overtaking(say_, options_.failed_queue, search_)) {
        result_.is_in_doubt = true;
    } else if (result_.matched == 0) {
        admin::warn_of_low_priorities(say_, pass_, options_.failed_queue);
    }
}

/// Accepts `mails.failed` as QUEUE in place of `mails`, because users copy that name from the log.
/// The name is left alone if `mails.failed.failed` exists, because a worker may then have used
/// `mails.failed` as its work queue.
asio::awaitable<void> inspection::correct_names() {
    const std::string work = options_.queue.substr(0, options_.queue.rfind(failed_queue_of("")));
    const std::string typed = options_.queue;
    if (work.empty() || failed_queue_of(work) != typed ||
        options_.failed_queue != failed_queue_of(typed)) {
        co_return;
    }
    if (!co_await may_exist(client_, options_.failed_queue)) {
        options_.queue = work;
        options_.failed_queue = typed;
    }
}

/// `rm` proceeds during a broker alarm, because deleting tasks may be what ends the alarm.
///
/// Under a policy with delayed retries, a quorum queue would hide a requeued task from the next
/// command. So the tasks that stay in a quorum queue are put back as copies. The exception is
/// another application's message that a copy would alter.
browse::pass_plan inspection::make_plan(const broker_facts& facts,
                                        const browse::requeue_rule& requeues) {
    using browse::alarm_rule;
    return {
        .queue = options_.failed_queue,
        .keeping = {.copy = browse::copy_to_keep,
                    .prefers_requeue = requeues.is_like_ours() ? nullptr : is_altered_by_copying,
                    .safe_policy = safe_policy(options_.queue, context_.vhost, facts)},
        .requeues = requeues,
        .on_alarm = options_.what == action::retry ? alarm_rule::refuse : alarm_rule::requeue,
        .is_unchecked = options_.is_unchecked,
        .head_size = options_.lists_head() && requeues.is_classic() ? options_.count_max : 0,
        .is_search = true,
        .approve = [this] { return is_wanted(); },
        .visit = [this](read_task task) { return consider(std::move(task)); },
        .make_room = [this] { return retries_->end_group(); },
        .conclude = [this] { return conclude(); }};
}

asio::awaitable<void> inspection::conclude() {
    for (read_task& each : candidates_) {
        failed_task about = describe(each.message);
        // If the pass has ended early, it is unknown whether a partial id means this task, so the
        // task does not count as checked.
        result_.checked -= pass_.skips_rest() ? 1 : 0;
        if (!pass_.skips_rest() && names_.is_meant(about.id))
            co_await treat(std::move(each), std::move(about));
        else
            pass_.keep(std::move(each));
    }
    co_await retries_->end_group();
}

/// Counts the tasks that wait for a retry. AMQP cannot list queues, so this asks for the retry
/// queues that the options imply. The result is only a hint, so an error just ends the count.
asio::awaitable<void> inspection::count_waiting() {
    try {
        const broker_facts facts = co_await broker_facts_of(client_);
        const auto queues = retry_queues_of(options_.queue, options_.retries.times, facts);
        for (const std::string& queue : queues) {
            const auto ready = co_await count_ready(client_, queue);
            result_.waiting += ready.value_or(0);
        }
    } catch (const error& fault) {
        say_.detail(std::format("cannot count the tasks that wait for a retry: {}", fault.what()));
    }
}

/// A missing QUEUE.failed is no error if QUEUE exists. It means that no task has failed yet,
/// because for a QUEUE that another program has created, the worker creates the failed queue only
/// at the first failure.
asio::awaitable<void> inspection::explain_missing_queue() {
    const bool has_worked = co_await may_exist(client_, options_.queue);
    if (has_worked && options_.failed_queue == failed_queue_of(options_.queue)) {
        has_looked_ = true;
        if (options_.what == action::list)
            co_await suggest_failed_queue_option();
        co_return;
    }
    const std::string& name = has_worked ? options_.failed_queue : options_.queue;
    fail(missing_queue(name));
}

/// Prints a hint if QUEUE has messages, because the user may have given another application's
/// dead-letter queue as QUEUE. Only reading the messages would show whether that is so.
asio::awaitable<void> inspection::suggest_failed_queue_option() {
    try {
        const auto ready = co_await count_ready(client_, options_.queue);
        if (ready > 0U)
            say_.info(std::format(
                "'{}' does not exist; if '{}' itself holds the dead letters of a QUEUE, see: {}",
                options_.failed_queue, options_.queue,
                suggested_command("failed",
                                  "--failed-queue=" + shell_word(options_.queue) + " QUEUE")));
    } catch (const error& fault) {
        say_.detail(
            std::format("cannot count the tasks in '{}': {}", options_.queue, fault.what()));
    }
}

/// Asks before all tasks are deleted.
asio::awaitable<bool> inspection::is_wanted() {
    if (!options_.needs_confirmation())
        co_return true;
    const auto count = pass_.reader().count();
    std::string share = options_.has_filters() ? "the matches among the" : "all";
    if (options_.count_max != 0)
        share = std::format("up to {} of {}", grouped(options_.count_max), share);
    say_.line().print(std::format("delete {} {} tasks in '{}'? [y/N] ", share,
                                  count ? grouped(*count) : "", options_.failed_queue));
    co_return co_await await_yes(session_.executor());
}

asio::awaitable<void> inspection::consider(read_task task) {
    has_looked_ = true;
    ++result_.present;
    failed_task about = describe(task.message);
    auto fit = id_finder::match::none;
    const std::string origin = skipped_source_of(task.message, options_);
    const bool is_foreign = !origin.empty();
    const bool is_selected =
        !is_foreign && options_.which.takes(about, now_s_) && search_.check(task.message);
    if (options_.what == action::list && !options_.json)
        result_.short_ids.add(about.id, pass_.skips_rest());
    if (is_selected && options_.shows_summary) // the summary also counts tasks beyond --limit
        result_.errors.add(about.error);
    if (!pass_.skips_rest()) {
        ++result_.checked;
        result_.has_skipped_dead_letters |= is_foreign && source_queue_of(task.message).empty();
        if (is_foreign)
            ++result_.skipped[origin];
        else if (is_selected && options_.skips_cancelled() && about.error == cancelled_error)
            ++result_.skipped_cancelled;
        else if (is_selected)
            fit = options_.ids.empty() ? id_finder::match::whole : names_.look(about.id);
    }
    result_.matched += fit != id_finder::match::none ? 1 : 0;
    if (fit == id_finder::match::whole ||
        (fit == id_finder::match::part && options_.what == action::list)) {
        co_await treat(std::move(task), std::move(about));
    } else if (fit == id_finder::match::none) {
        pass_.keep(std::move(task));
    } else if (options_.what == action::show) {
        // Render the task now, so that it can be put back in its place. The text is discarded if
        // the partial id turns out to be ambiguous.
        show(task.message);
        pass_.keep(std::move(task));
    } else {
        pass_.reader().pin(task.where);
        candidates_.push_back(std::move(task));
    }
}

void inspection::show(const delivery& task) {
    if (options_.body_only)
        result_.shown = task.body();
    else if (options_.json)
        append_whole_task(result_.shown.erase(), task);
    else
        result_.shown = render_details(details_of(task));
}

asio::awaitable<void> inspection::treat(read_task task, failed_task about) {
    if (++treated_count_ == options_.count_max) {
        result_.has_reached_limit = true;
        pass_.skip_rest();
    }
    switch (options_.what) {
    case action::list:
        result_.listed.push_back(std::move(about));
        if (options_.json && options_.body_only)
            append_whole_task(result_.shown, task.message);
        break;
    case action::show:
        show(task.message);
        pass_.skip_rest();
        break;
    case action::retry:
        co_await retries_->add(std::move(task));
        co_return;
    case action::remove:
        pass_.reader().acknowledge(task.where, [this](settle_result what) {
            ++(what == settle_result::sent ? result_.done : result_.not_done);
            has_lost_acks_ |= what != settle_result::sent;
        });
        co_return;
    }
    pass_.keep(std::move(task));
}

asio::awaitable<void> inspection::open_work_queue() {
    try {
        co_await target_->open(std::nullopt, api_ ? &*api_ : nullptr, options_.failed_queue);
    } catch (const error& fault) {
        if (!is_missing(fault))
            throw;
        throw advice_error({std::format("queue '{}' does not exist", options_.queue),
                            "start a worker first: it creates the queue",
                            exit_code::configuration});
    }
}

asio::awaitable<void> inspection::retry(const delivery& task, admin::outcome_handler on_outcome) {
    message_copy copy = copy_for_retry(task, new_ids_.next(), pass_.outlet().login());
    pass_.marks().mark_retried(copy.headers());
    co_await browse::publish_copy(pass_.outlet(), options_.queue, copy, task.body(), on_outcome);
}

asio::awaitable<void> inspection::count_revived(const std::vector<read_task>& tasks) {
    for (const read_task& each : tasks)
        result_.revived += failure_of(each.message).error == cancelled_error ? 1 : 0;
    co_return;
}

void inspection::fail(const advice& what) {
    if (!result_.problem) {
        result_.problem = what.code;
        say_.error(what.problem, what.remedy);
    }
    pass_.skip_rest();
}

} // namespace taskwire::tools::failed
