#include <admin/commands.hpp>

#include <admin/work_queue_pass.hpp>
#include <broker/queue_stats.hpp>
#include <cli/takes.hpp>
#include <task_format/headers.hpp>
#include <units/number.hpp>

#include <fmt/format.h>

#include <memory>

namespace taskwire::tools::admin {

namespace {

struct move_options {
    shared_options shared;
    shared_options target; // only its URL
    std::optional<std::uint64_t> count;

    bool has_target_broker() const { return !target.urls.empty() || !target.url_file.empty(); }
};

command_table table_of(move_options& out) {
    command_help help{
        .summary = "move tasks to another queue or broker",
        .usage = {"[OPTIONS] FROM TO"},
        .examples = {{"taskwire move mails later", "all ready tasks"},
                     {"taskwire move -n 100 later mails", "the first hundred"},
                     {"taskwire move --to-url amqp://new mails mails", "to another broker"}},
        .description = {"Each task is removed from FROM only after the broker has confirmed it in "
                        "TO, which must exist. If this command is killed, some tasks can be in "
                        "both queues, but none is lost. It moves the tasks that are ready when it "
                        "starts, with their properties and headers.",
                        "A moved task keeps its attempt count. To run failed tasks again, use "
                        "taskwire failed QUEUE retry instead."},
        .common_options = {"--limit", "--to-url", "--url"},
        .statuses =
            with_usual_statuses({{"0", "The tasks were moved."},
                                 {"75", "Some tasks were not moved, and are still in FROM."}})};
    command_table table = make_table(
        "move", std::move(help),
        {{"-n,--limit", takes::number(out.count), "Move at most N tasks"},
         {"--to-url", takes::texts("URL", out.target.urls),
          "Destination broker (default: the same as --url)",
          "Options such as --cacert apply only to FROM. Use the URL's parameters for TO."},
         {"--to-url-file", takes::text("FILE", out.target.url_file), "Read --to-url from FILE"}},
        out.shared);
    table.only_one.push_back({"to-url-file", "to-url"});
    return table;
}

/// *Lifetimes*: what it gets by reference is borrowed.
class mover {
  public:
    mover(session& run, browse::queue_pass& pass, connect_options to, std::string queue)
        : session_(run),
          pass_(pass),
          queue_(std::move(queue)),
          context_(make_advice_context(run.log().tool(), to, queue_)),
          target_(run.executor(), with_alarm_reports(std::move(to))) {}

    asio::awaitable<int> move(const move_options& options) {
        co_await check_target();
        if (!problem_ && !options.has_target_broker())
            problem_ = co_await check_for_alarm(pass_);
        if (problem_)
            co_return session_.fail(*problem_);
        if (options.count)
            pass_.reader().limit(*options.count);
        pass_.start(&target_);
        while (!problem_) {
            auto task = co_await pass_.next();
            if (!task)
                break;
            co_await publish(std::make_shared<browse::read_task>(std::move(*task)));
        }
        pass_.reader().stop();
        co_await pass_.end_reading();
        co_await pass_.finish();
        co_return problem_ ? session_.fail(*problem_) : to_int(exit_code::ok);
    }

    void close() { target_.close(); }
    std::uint64_t moved_count() const { return moved_count_; }

  private:
    connect_options with_alarm_reports(connect_options to) {
        to.on_blocked = [this](bool is_blocked, std::string_view reason) {
            session_.log().warning(describe_blocked(is_blocked, reason));
        };
        return to;
    }

    /// A user may be allowed to publish to a queue without being allowed to check it.
    asio::awaitable<void> check_target() {
        try {
            co_await target_.ready();
        } catch (const error& fault) {
            problem_ = advise(fault, context_);
            co_return;
        }
        try {
            co_await read_queue_counts(target_, queue_);
        } catch (const error& fault) {
            if (fault.code() != reply_code::access_refused)
                problem_ = advise(fault, context_);
        }
    }

    asio::awaitable<void> publish(std::shared_ptr<browse::read_task> task) {
        try {
            co_await target_.ready();
        } catch (const error& fault) {
            problem_ = advise(fault, context_);
            pass_.keep(std::move(*task));
            co_return;
        }
        spec::basic::properties properties = task->message.properties();
        table headers(task->message.headers());
        // The broker would route a task to its CC queues again, and has added the counts itself.
        for (const std::string_view each : {cc_header, bcc_header, broker_headers::delivery_count,
                                            broker_headers::acquired_count})
            headers.erase(each);
        properties.headers = headers.view();
        if (properties.user_id.value_or(target_.login()) != target_.login()) {
            properties.user_id.reset();
            session_.log().warning_once("removing the user_id of tasks that another user has "
                                        "published, because the broker would reject it");
        }
        target_.publish(queue_, properties, task->message.body(),
                        [this, task](const publish_outcome& outcome) { settle(*task, outcome); });
    }

    /// The rule of every task's end: only a confirm lets the original go.
    void settle(browse::read_task& task, const publish_outcome& outcome) {
        if (outcome.confirmed()) {
            ++moved_count_;
            return pass_.reader().acknowledge(task.where, [](settle_result) {});
        }
        pass_.keep(std::move(task));
        pass_.reader().stop();
        if (problem_)
            return;
        if (outcome.code() == reply_code::access_refused)
            problem_ = advise(outcome.code(), outcome.text(), context_);
        else
            problem_ = {fmt::format("'{}' did not accept a task: {} ({})", queue_,
                                    to_string(outcome.what()), outcome.text()),
                        "it may be full or unavailable; the remaining tasks were not moved",
                        exit_code::temporary};
    }

    session& session_;
    browse::queue_pass& pass_;
    std::string queue_;
    advice_context context_;
    carrier target_;
    std::optional<advice> problem_;
    std::uint64_t moved_count_ = 0;
};

} // namespace

int run_move(const invocation& call) {
    move_options options;
    const auto queues = parse_queues(call, table_of(options), options.shared, 2, false);
    if (!queues)
        return to_int(exit_code::ok);
    const std::string& from = queues->front();
    const std::string& to = queues->back();
    if (from == to && !options.has_target_broker())
        throw usage_error("FROM and TO are the same queue; for another broker, give --to-url");
    session run(call, options.shared);
    browse::queue_pass pass(run.executor(), run.broker(), run.log());
    mover tasks(run, pass,
                options.has_target_broker() ? resolve(options.target, call.command, "--to-url")
                                            : run.broker(),
                to);
    const int exit_status = run.run(pass_over(run, pass, from, [&] { return tasks.move(options); }),
                                    [&] { tasks.close(); });
    if (exit_status == 0 || tasks.moved_count() > 0)
        run.log().plain(
            fmt::format("{} moved from {} to {}", grouped(tasks.moved_count()), from, to),
            exit_status != 0);
    return exit_status;
}

command_table move_table() {
    static move_options options;
    return table_of(options);
}

} // namespace taskwire::tools::admin
