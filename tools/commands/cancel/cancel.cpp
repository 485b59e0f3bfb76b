#include <commands/cancel/cancel.hpp>

#include <commands/cancel/cancel_call.hpp>
#include <commands/cancel/options.hpp>
#include <commands/cancel/task_remover.hpp>
#include <common/encoding/text.hpp>
#include <common/io/escalate.hpp>
#include <common/task_format/task_parser.hpp>
#include <common/units/number.hpp>
#include <queues/admin/work_queue_pass.hpp>
#include <queues/stats/status_text.hpp>

#include <taskwire/printable.hpp>

#include <asio/co_spawn.hpp>

#include <csignal>
#include <format>
#include <memory>

namespace taskwire::tools::admin {

namespace {

/// True if `id` is a selected id followed by one or more `.N`. A worker's --then appends such a
/// suffix to the id of the task that it publishes.
bool is_chained_from(const task_selection& selection, std::string_view id) {
    while (selection.find_id(id) == nullptr) {
        const std::size_t dot = id.find_last_not_of("0123456789");
        if (dot == std::string_view::npos || id[dot] != '.' || dot + 1 == id.size())
            return false;
        id = id.substr(0, dot);
        if (selection.find_id(id) != nullptr)
            return true;
    }
    return false;
}

/// Finds and cancels the selected tasks. It searches in the order in which tasks move, so that no
/// task escapes: first the workers, then the retry queues, and last the work queue. Workers also
/// cancel the selected tasks that they receive later in the search.
/// *Lifetimes*: the session and the options are borrowed.
class canceller {
  public:
    canceller(session& session, const cancel_options& options)
        : session_(session),
          options_(options),
          queue_(options.queue),
          search_(options.selection),
          reader_(session.pool(), options.reader),
          workers_(session, reader_.locator(), queue_, options.selection,
                   options.reader.answer_time,
                   [this](const found_task& task, const std::string& worker) {
                       record(task.id, task.is_running ? "running" : "prefetched", worker);
                   }),
          signals_(session.executor()) {}

    asio::awaitable<int> cancel() {
        if (options_.must_ask) {
            const std::string question = std::format("cancel all tasks of '{}' that match, even "
                                                     "running ones (--dry-run lists them)?",
                                                     printable(queue_));
            co_await session_.require_confirmation(question, "nothing was cancelled");
        }
        co_await session_.pool().open_main();
        if (reader_.api() != nullptr) // a wrong URL must fail before any task is cancelled
            co_await reader_.api()->queues(queue_);
        if (!options_.is_dry_run)
            session_.start_change(
                "some tasks may be cancelled; run the command again for the rest");
        signals_.start([this](int number) {
            signal_ = number;
            signals_.release();
            workers_.hurry();
        });
        asio::co_spawn(session_.executor(), workers_.keep_alive(), escalate);
        int exit_status = co_await search_everywhere();
        const bool may_be_back = workers_.has_lost_worker() || has_met_unknown_reader_;
        if (exit_status == 0 && signal_ == 0 && may_be_back && !options_.is_dry_run)
            exit_status = co_await search_everywhere();
        co_return report(exit_status);
    }

    void close() {
        workers_.close();
        signals_.stop();
    }
    const std::string& listing() const { return listing_; }

  private:
    asio::awaitable<int> search_everywhere() {
        co_await workers_.announce(options_.is_dry_run ? cancel_mode::find : cancel_mode::cancel);
        const int exit_status = co_await session_.attempt(search_queues());
        if (!options_.is_dry_run)
            co_await workers_.await_deliveries();
        co_await workers_.announce(cancel_mode::end);
        co_return exit_status;
    }

    asio::awaitable<void> search_queues() {
        const std::vector<std::string> names(1, queue_);
        reader_.refresh();
        const std::vector<stats::queue_status> found = co_await reader_.read(names);
        const stats::queue_status& state = found.front();
        if (state.problem)
            throw advice_error(*state.problem);
        session_.report_unchecked(found);
        if (state.held_back > 0)
            session_.log().important_warning(stats::describe_held_back(state) +
                                             "; they cannot be searched");
        learn_from(state);
        chained_count_ = 0;
        for (const auto& [name, count] : state.retry_queues)
            if (count > 0 && is_lease_of(queue_, name))
                session_.log().important_warning(std::format(
                    "'{}' was not searched; its task returns when the lease expires", name));
            else if (count > 0)
                co_await search_queue(name);
        co_await search_queue(queue_);
        // A consumer that is not a worker may be another command that is reading the queue. If that
        // command has made no copy yet, no overlap is detected. It will soon requeue the tasks that
        // it holds, so cancel() searches a second time.
        has_met_unknown_reader_ = source_ == queue_ && shared_queue_.empty() &&
                                  state.workers.empty() && other_consumer_count_ == 0 &&
                                  (pass_->has_company() || pass_->reader().held_elsewhere() > 0);
        if (!state.waiting)
            throw advice_error(
                {std::format("cannot search all retry queues: {}", joined(state.notes, "; ")),
                 {},
                 exit_code::temporary});
    }

    void learn_from(const stats::queue_status& state) {
        failed_queue_ = reader_.failed_queue_for(queue_);
        for (const worker_report& each : state.workers) {
            if (options_.reader.failed_queue.empty() && !each.failed_queue.empty())
                failed_queue_ = each.failed_queue;
            do_workers_reply_ = do_workers_reply_ || each.replies;
        }
        has_failed_queue_ = state.failed_queues.contains(failed_queue_);
        other_consumer_count_ = state.other_consumers().value_or(0);
        if (other_consumer_count_ > 0)
            session_.log().important_warning(
                std::format("'{}' has {} outside the roll call, whose tasks cannot be cancelled; "
                            "they may be other clients, or on a dead node",
                            queue_, stats::count_of(other_consumer_count_, "consumer")));
    }

    asio::awaitable<void> search_queue(std::string name) {
        // Skip an empty queue that has consumers. If the queue has a single active consumer, an
        // attempt to read it would fail, although there is nothing to find.
        const auto counts = co_await read_counts(reader_.connection(), name);
        if (signal_ != 0 || (counts && counts->ready == 0 && counts->consumers > 0))
            co_return;
        pass_ = std::make_unique<browse::queue_pass>(session_.pool(), session_.log());
        source_ = name;
        remover_ =
            std::make_unique<task_remover>(session_, *pass_,
                                           removal_plan{.queue = queue_,
                                                        .source = name,
                                                        .failed_queue = failed_queue_,
                                                        .api = reader_.api(),
                                                        .do_workers_reply = do_workers_reply_,
                                                        .is_unchecked = options_.is_unchecked},
                                           [this](const delivery& task) { record(task); });
        const browse::pass_plan plan{.queue = name,
                                     .on_alarm = options_.is_dry_run
                                                     ? browse::alarm_rule::requeue_if_unchecked
                                                     : browse::alarm_rule::refuse,
                                     .is_unchecked = options_.is_unchecked,
                                     .visit = std::bind_front(&canceller::visit, this),
                                     .make_room = [this] { return remover_->settle(); },
                                     .conclude = [this] { return remover_->settle(); }};
        const pass_planner planner = std::bind_front(&canceller::adapt, this);
        const int exit_status =
            co_await pass_over(session_, session_.pool().main(), *pass_, plan, planner);
        if (pass_->has_overlapped())
            shared_queue_ = name;
        if (pass_->was_overtaken())
            overtaken_queue_ = name;
        if (const std::optional<advice> problem = remover_->problem())
            throw advice_error(*problem);
        if (exit_status != 0)
            throw reported_error(exit_status);
        if (!check_search_is_complete(session_.log(), *pass_, name))
            throw reported_error(exit_code::temporary);
        if (name != queue_ && pass_->replaced_count() > 0) {
            const auto length = co_await pass_->reader().count_now();
            if (length > pass_->replaced_count())
                session_.log().warning(std::format(
                    "tasks entered '{}' while it was read, so older ones may wait for them", name));
        }
    }

    void adapt(const source_queue& source, browse::pass_plan& plan) {
        if (source.name == queue_ && !source.is_ours && !options_.copies) {
            if (source.requeues.is_counted())
                throw advice_error(
                    {std::format("'{}' was not read: it may belong to another application, and on "
                                 "this broker a search would alter its other messages",
                                 queue_),
                     "--copy allows that; see taskwire peek --help", exit_code::configuration});
            if (!options_.is_dry_run && !has_failed_queue_ &&
                failed_queue_ == failed_queue_of(queue_))
                throw advice_error(
                    {std::format(
                         "'{}' was not read: it may belong to another application, and '{}' "
                         "would mark it as a queue of tasks",
                         queue_, failed_queue_),
                     "give another name with --failed-queue, or --copy if taskwire workers serve "
                     "it",
                     exit_code::configuration});
            plan.keeping.prefers_copies = false;
            if (options_.is_dry_run)
                plan.on_alarm = browse::alarm_rule::requeue;
        }
        plan_search(*pass_, plan);
    }

    /// Cancels a selected task, and puts any other task back. After a problem, all remaining tasks
    /// are still read and put back, to keep the order of the queue.
    asio::awaitable<void> visit(browse::read_task task) {
        const bool is_selected =
            signal_ == 0 && !remover_->problem() && options_.selection.matches(task.message);
        if (is_selected && !options_.is_dry_run) {
            co_await remover_->add(std::move(task));
            co_return;
        }
        if (is_selected)
            record(task.message);
        else if (options_.selection.ids)
            note_if_chained(task_id_of(task.message));
        pass_->keep(std::move(task));
    }

    /// Counts a task that --then seems to have chained from a selected task, for a warning. The
    /// task is not cancelled, because a user may have chosen an id that only looks chained.
    void note_if_chained(const std::string& id) {
        if (!is_chained_from(options_.selection, id))
            return;
        ++chained_count_;
        session_.log().detail(std::format("not cancelled: {} in {}", id, source_));
    }

    void record(const delivery& task) {
        const bool is_due =
            source_ == queue_ && delay_of(task, std::chrono::system_clock::now()).time.count() <= 0;
        const char* const waiting = attempt_of(task.properties()) > 1 ? "retrying" : "delayed";
        record(task_id_of(task), is_due ? "ready" : waiting, source_);
    }

    void record(const std::string& id, std::string_view state, const std::string& place) {
        search_.note_found(id);
        ++counts_[state];
        if (options_.is_dry_run)
            listing_ += std::format("{}\t{}\t{}\n", printable(id), state, printable(place));
        else if (session_.log().verbosity() > 0)
            session_.log().detail(std::format("cancelled {}: {} in {}", id, state, place));
    }

    int report(int exit_status) {
        reporter& log = session_.log();
        if (!workers_.report() && exit_status == 0)
            exit_status = to_int(exit_code::temporary);
        if (signal_ != 0) {
            log.important_warning("interrupted before the search was complete");
            exit_status = signal_ == SIGINT ? exit_by_signal(SIGINT) : to_int(exit_code::temporary);
        }
        if (!shared_queue_.empty() && !check_overlap(log, shared_queue_, search_) &&
            exit_status == 0)
            exit_status = to_int(exit_code::temporary);
        if (!overtaken_queue_.empty() && !check_overtaking(log, overtaken_queue_, search_) &&
            exit_status == 0)
            exit_status = to_int(exit_code::temporary);
        if (source_ == queue_ && pass_->may_have_missed_low_priorities() &&
            !search_.has_found_named_ids()) {
            warn_of_low_priorities(log, *pass_, queue_);
            if (exit_status == 0)
                exit_status = to_int(exit_code::temporary);
        }
        if (chained_count_ > 0)
            log.important_warning(std::format(
                "not cancelled: {} that --then seems to have chained from a selected id; give "
                "their own ids, ID.N, which -v lists",
                stats::count_of(chained_count_, "task")));
        const bool has_reached_all = workers_.has_reached_all() && other_consumer_count_ == 0;
        const std::string searched = std::format(
            "{} task of '{}'", has_reached_all ? "waiting or running" : "reachable", queue_);
        if (exit_status == 0 && !search_.report(log, searched)) {
            log.info("taskwire failed lists the tasks that have already failed or been cancelled");
            exit_status = to_int(exit_code::failed_tasks);
        }
        if (exit_status == 0 && !has_reached_all && !options_.selection.ids)
            exit_status = to_int(exit_code::temporary);
        if (counts_.empty())
            return exit_status;
        std::vector<std::string> states;
        states.reserve(counts_.size());
        for (const auto& [state, count] : counts_)
            states.push_back(std::format("{} {}", grouped(count), state));
        log.plain(std::format("{} {}: {}{}", options_.is_dry_run ? "found" : "cancelled",
                              stats::count_of(search_.found_count(), "task"), joined(states, ", "),
                              options_.is_dry_run || failed_queue_.empty()
                                  ? ""
                                  : "; moved to " + failed_queue_),
                  exit_status != 0);
        return exit_status;
    }

    session& session_;
    const cancel_options& options_;
    std::string queue_;
    task_search search_;
    stats::status_reader reader_;
    cancel_call workers_;
    end_signals signals_;
    std::string failed_queue_;
    std::unique_ptr<task_remover> remover_;
    std::unique_ptr<browse::queue_pass> pass_;
    std::string source_;                               // the queue that pass_ reads
    std::map<std::string_view, std::uint64_t> counts_; // tasks found, by state
    std::string listing_;
    std::string shared_queue_; // a queue that another pass was reading at the same time
    std::string overtaken_queue_;
    std::uint64_t chained_count_ = 0;
    std::uint64_t other_consumer_count_ = 0;
    int signal_ = 0;
    bool has_met_unknown_reader_ = false; // the work queue had a consumer, but no workers
    bool has_failed_queue_ = false;
    bool do_workers_reply_ = false;
};

} // namespace

int run_cancel(const invocation& call) {
    const std::optional<cancel_options> options = parse_cancel_options(call);
    if (!options)
        return to_int(exit_code::ok);
    session session(call, options->shared);
    canceller tasks(session, *options);
    const int exit_status = session.run(tasks.cancel(), [&tasks] { tasks.close(); });
    return print(tasks.listing()) ? exit_status : exit_by_signal(SIGPIPE);
}

} // namespace taskwire::tools::admin
