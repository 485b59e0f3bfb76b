#include <commands/move/move.hpp>

#include <commands/move/options.hpp>
#include <common/cli/selection_options.hpp>
#include <common/encoding/text.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/task_parser.hpp>
#include <common/units/number.hpp>
#include <queues/admin/transfer.hpp>
#include <queues/admin/waiting_retries.hpp>
#include <queues/admin/work_queue_pass.hpp>
#include <queues/browse/dead_letters.hpp>
#include <queues/browse/unknown_outcome.hpp>
#include <queues/stats/status_text.hpp>

#include <taskwire/wire.hpp>

#include <format>
#include <memory>

namespace taskwire::tools::admin {

namespace {

/// Saves the exchange, the routing key and the redelivered flag in headers, as a worker's copy
/// does, because publishing the task again resets them.
void note_delivery(table& headers, const delivery& task, const task_origin& origin) {
    headers.erase(exchange_header).append(exchange_header, origin.exchange);
    headers.erase(routing_key_header).append(routing_key_header, origin.routing_key);
    if (task.redelivered())
        headers.erase(redelivered_header).append(redelivered_header, true);
}

/// *Lifetimes*: the session, the options, the target and the outlet are borrowed.
class mover {
  public:
    mover(session& session, const move_options& options, move_target& target,
          control_channel& outlet)
        : session_(session),
          options_(options),
          from_(options.from),
          target_(target),
          outlet_(outlet),
          search_(options.selection),
          reader_(session.pool(), options.reader) {}

    asio::awaitable<int> move() {
        std::optional<queue_type> new_type;
        if (options_.shared.create)
            new_type = options_.shared.type;
        const client source = co_await session_.pool().open_main();
        if (new_type)
            co_await require_source(source);
        try {
            co_await target_.open(new_type, options_.has_target_broker() ? nullptr : reader_.api(),
                                  from_);
        } catch (const error& fault) {
            advice problem = advise(fault, target_.context());
            if (is_missing(fault) && options_.takes_retries && from_ == target_.name())
                problem = missing_queue(from_);
            else if (is_missing(fault))
                problem.remedy = "check the name, or add --create";
            throw advice_error(problem);
        }
        int exit_status = co_await read_sources(source);
        outlet_.close();
        co_await session_.pool().disconnect(purpose::main);
        target_.close();
        if (problem_)
            exit_status = std::max(exit_status, session_.fail(*problem_));
        if (has_lost_acks_)
            exit_status =
                std::max(exit_status, session_.fail(advise_on_lost_acks(
                                          from_, "some tasks may be in both queues; compare them "
                                                 "with taskwire peek before you move more")));
        if (exit_status == 0 || moved_count_ > 0)
            session_.log().plain(std::format("{} moved from {}{} to {}", grouped(moved_count_),
                                             options_.takes_retries ? "the retry queues of " : "",
                                             from_, target_.name()),
                                 exit_status != 0);
        if (exit_status != 0 || moved_count_ == options_.count)
            co_return exit_status;
        const bool has_all_ids = search_.report(
            session_.log(),
            std::format("{} of '{}'", options_.takes_retries ? "waiting retry" : "ready task",
                        from_));
        if (!options_.takes_retries && !is_timer_queue(from_))
            co_await report_remaining_tasks();
        co_return to_int(has_all_ids ? exit_code::ok : exit_code::failed_tasks);
    }

  private:
    bool wants_more() const {
        return !problem_ && !(transfer_ && transfer_->has_stopped()) &&
               search_.found_count() != options_.count;
    }

    /// Checks that the source exists before the target is created, so that a mistyped source leaves
    /// no new queue behind. The check is skipped if --retries moves tasks to the source queue
    /// itself, because that queue may be the one to create.
    asio::awaitable<void> require_source(client source) {
        if ((options_.takes_retries && from_ == target_.name()) ||
            refusal_may_overflow(from_, session_.broker(), not_found_text_size))
            co_return;
        if (!co_await may_exist(source, from_))
            throw advice_error(missing_queue(from_));
    }

    asio::awaitable<int> read_sources(client source) {
        std::vector<std::string> queues(1, from_);
        if (options_.takes_retries) {
            const std::vector<stats::queue_status> found =
                co_await reader_.read(queues, stats::rigor::light);
            co_await reader_.rest();
            if (found.front().problem)
                co_return session_.report_problems(found);
            if (!found.front().waiting)
                problem_ = {std::format("nothing was moved: {}", joined(found.front().notes, "; ")),
                            {}};
            session_.report_unchecked(found);
            // Read the queues with the longest delays first. A moved task that fails again enters a
            // queue with a longer delay, and would be moved twice if that queue were read
            // afterwards.
            queues = queues_with_retries(found.front(), options_.reader.retries);
            std::ranges::reverse(queues);
        }
        const pass_planner planner = std::bind_front(&mover::adapt, this);
        std::string shared_queue; // a queue that another pass was reading at the same time
        std::string overtaken_queue;
        for (auto queue = queues.begin(); queue != queues.end() && wants_more(); ++queue) {
            pass_ = std::make_unique<browse::queue_pass>(session_.pool(), session_.log());
            transfer_ = std::make_unique<transfer>(*pass_, target_, make_transfer_plan());
            const browse::pass_plan plan = make_plan(*queue);
            const int exit_status = co_await pass_over(session_, source, *pass_, plan, planner);
            moved_count_ += transfer_->moved_count();
            has_lost_acks_ |= transfer_->has_lost_acks();
            problem_ = transfer_->problem();
            if (options_.is_search() && pass_->signal() != 0)
                session_.log().warning(
                    std::format("interrupted; the order in '{}' may have changed", *queue));
            if (exit_status != 0)
                co_return exit_status;
            if (options_.is_search() && wants_more() &&
                !check_search_is_complete(session_.log(), *pass_, *queue))
                co_return to_int(exit_code::temporary);
            if (options_.is_search() && pass_->has_overlapped())
                shared_queue = *queue;
            if (pass_->was_overtaken())
                overtaken_queue = *queue;
            if (search_.found_count() == 0 && !is_timer_queue(*queue))
                warn_of_low_priorities(session_.log(), *pass_, *queue);
        }
        if (!shared_queue.empty() && wants_more() &&
            !check_overlap(session_.log(), shared_queue, search_))
            co_return to_int(exit_code::temporary);
        if (!overtaken_queue.empty() && wants_more() &&
            !check_overtaking(session_.log(), overtaken_queue, search_))
            co_return to_int(exit_code::temporary);
        co_return 0;
    }

    void adapt(const source_queue& source, browse::pass_plan& plan) {
        source_ = source.name;
        may_move_dead_letters_ = source.may_hold_dead_letters;
        requeue_foreign_messages(source, plan);
        if (!options_.is_search())
            return;
        if (is_timer_queue(source.name) && !is_lease_of(owner_of(source.name), source.name))
            plan.keeping.prefers_copies = true;
        else if (!source.is_ours && source.requeues.is_counted())
            throw advice_error(
                {std::format("'{}' was not read: it may belong to another application, and on this "
                             "broker a selection would alter its other messages",
                             source.name),
                 "move all of them, or the first ones with --limit", exit_code::configuration});
        plan_search(*pass_, plan);
    }

    browse::pass_plan make_plan(const std::string& queue) {
        return {.queue = queue,
                .on_alarm = options_.has_target_broker() ? browse::alarm_rule::ignore
                                                         : browse::alarm_rule::refuse,
                .is_unchecked = options_.is_unchecked,
                .limit = options_.count,
                .outlet = &outlet_,
                .visit = std::bind_front(&mover::visit, this),
                .make_room = [this] { return transfer_->end_group(); },
                .conclude = [this] { return transfer_->end_group(); }};
    }

    transfer_plan make_transfer_plan() {
        return {.publish = std::bind_front(&mover::publish, this), .on_stop = [this] {
                    if (!options_.is_search()) // a search copies the rest to keep their order
                        pass_->reader().stop();
                }};
    }

    asio::awaitable<void> visit(browse::read_task task) {
        if (!wants_more() || (options_.takes_retries && !is_waiting_retry(task.message, source_)) ||
            !search_.check(task.message))
            pass_->keep(std::move(task));
        else
            co_await transfer_->add(std::move(task));
    }

    asio::awaitable<void> publish(const delivery& task, outcome_handler on_outcome) {
        spec::basic::properties properties = task.properties();
        table headers(task.headers());
        // Remove CC and BCC, or the broker would route the task to those queues again. Also remove
        // the delivery counts, which the broker has added and the producer did not send.
        for (const std::string_view each : {cc_header, bcc_header, broker_headers::delivery_count,
                                            broker_headers::acquired_count})
            headers.erase(each);
        if ((options_.takes_retries || is_timer_queue(from_)) && !is_timer_queue(target_.name())) {
            // Remove the TTL and the headers that describe the wait in the retry queue. A delayed
            // task keeps its start time.
            properties.expiration.reset();
            headers.erase(due_in_header).erase(due_at_header);
        }
        // A retry whose delay has no retry queue of its own carries a start time. Remove that time,
        // so that the retry runs now.
        if (options_.takes_retries)
            headers.erase(not_before_header);
        if (!is_timer_queue(target_.name()))
            headers.erase(wait_end_header);
        if (properties.user_id.value_or(outlet_.login()) != outlet_.login()) {
            properties.user_id.reset();
            session_.log().warning_once("removing the user_id of tasks that another user has "
                                        "published, because the broker would reject it");
        }
        table annotated = headers;
        note_delivery(annotated, task,
                      may_move_dead_letters_ ? browse::origin_when_moved(task, target_.name())
                                             : origin_of(task));
        properties.headers = annotated.view();
        const std::string_view body = task.body();
        if (wire::measure(properties).size > browse::small_properties_size_max) {
            const publish_outcome outcome =
                co_await outlet_.publish(target_.name(), properties, body);
            if (outcome.code() != errc::header_exceeds_frame_max)
                co_return on_outcome(outcome);
            properties.headers = headers.view();
        }
        outlet_.publish(target_.name(), properties, body, std::move(on_outcome));
    }

    asio::awaitable<void> report_remaining_tasks() {
        const std::vector<std::string> names(1, from_);
        std::vector<stats::queue_status> found(1);
        try {
            found = co_await reader_.read(names, stats::rigor::light);
        } catch (const management::api_error& fault) {
            session_.log().warning(fault.what());
        } catch (const error& fault) {
            session_.log().detail(fault.what());
        }
        const stats::queue_status& remaining = found.front();
        reporter& log = session_.log();
        if (const std::string held = stats::describe_held_tasks(remaining); !held.empty())
            log.warning(held);
        if (remaining.held_back > 0)
            log.important_warning(stats::describe_held_back(remaining) +
                                  "; run this command again when they are due");
        session_.report_unchecked(found);
        if (!remaining.waiting)
            log.warning(std::format(
                "cannot check whether delayed tasks or retries of '{}' stay behind", from_));
        else if (*remaining.waiting > 0)
            log.warning(std::format("'{}' still has {} waiting for a retry or a delay; to take "
                                    "them along, run this with the same options:",
                                    from_, stats::count_of(*remaining.waiting, "task")));
        for (const auto& [queue, count] : remaining.retry_queues)
            if (count > 0)
                log.plain("  taskwire move " + shell_operands({queue, target_.name()}));
    }

    session& session_;
    const move_options& options_;
    std::string from_;
    std::string source_; // the queue that pass_ reads
    move_target& target_;
    control_channel& outlet_;
    std::unique_ptr<browse::queue_pass> pass_;
    std::unique_ptr<transfer> transfer_;
    task_search search_;
    bool may_move_dead_letters_ = false;
    stats::status_reader reader_;
    std::optional<advice> problem_;
    std::uint64_t moved_count_ = 0;
    bool has_lost_acks_ = false;
};

} // namespace

int run_move(const invocation& call) {
    const std::optional<move_options> parsed = parse_move_options(call);
    if (!parsed)
        return to_int(exit_code::ok);
    const move_options& options = *parsed;
    session session(call, options.shared);
    std::optional<connection_pool> other_broker;
    if (options.has_target_broker())
        other_broker.emplace(session.executor(), resolve(options.target, call.command, "--to-url"),
                             options.target, session.log());
    connection_pool& target_pool = other_broker ? *other_broker : session.pool();
    target_pool.on_blocked(purpose::copies, [&session](bool is_blocked, std::string_view reason) {
        session.log().warning(describe_blocked(is_blocked, reason));
    });
    move_target target(session, target_pool, options.to, options.is_unchecked);
    control_channel outlet(target_pool, purpose::copies);
    mover tasks(session, options, target, outlet);
    return session.run(tasks.move(), [&] { target.close(); });
}

} // namespace taskwire::tools::admin
