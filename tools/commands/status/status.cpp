#include <commands/status/status.hpp>

#include <common/cli/takes.hpp>
#include <queues/admin/session.hpp>
#include <queues/stats/status_text.hpp>

#include <csignal>

namespace taskwire::tools::admin {

namespace {

struct status_options {
    shared_options shared;
    stats::reader_options reader;
    bool is_json = false;
};

command_table table_of(status_options& out) {
    command_help help{
        .summary = "show the tasks and workers of queues",
        .usage = {"[OPTIONS] [QUEUE...]"},
        .examples = {{"taskwire status mails", "one queue and its workers"},
                     {"taskwire status mails thumbs", "several queues"},
                     {"taskwire status --api-url http://localhost:15672", "all queues"},
                     {"taskwire status --json mails | jq .ready", "one count, for a script"}},
        .description =
            {"READY tasks are in the queue, RUNNING tasks have been started by a worker, "
             "and WAITING tasks wait for a retry or a delay. The broker cannot count "
             "running tasks, so this command asks the workers. If some consumers do not "
             "answer, a count ends in + or is shown as ?. In JSON it is then null.",
             "Without a worker or --api-url, WAITING is a lower bound: it covers only the default "
             "retry delays and --retry."},
        .common_options = {"--json", "--within", "--failed-queue", "--url", "--api-url"},
        .statuses = with_usual_statuses({{"0", "All named queues are available."}})};
    command_table table = make_table("status", std::move(help),
                                     with_reader_options({{"--json", takes::nothing(out.is_json),
                                                           "Print one JSON object per queue"}},
                                                         out.reader),
                                     out.shared);
    management::add_api_option(table, out.reader.api_url);
    return table;
}

asio::awaitable<int> show_status(session& session, stats::status_reader& reader,
                                 std::vector<std::string> names, bool is_json) {
    const std::vector<stats::queue_status> queues = co_await reader.read(names);
    std::string text = is_json ? "" : stats::render_text(queues);
    for (const stats::queue_status& each : queues) {
        if (!is_json)
            break;
        text += stats::render_json(each);
        for (const std::string& note : each.notes)
            session.log().warning(note);
    }
    if (!print(text))
        co_return exit_by_signal(SIGPIPE);
    co_return names.empty() ? to_int(exit_code::ok) : session.report_problems(queues);
}

} // namespace

int run_status(const invocation& call) {
    status_options options;
    const auto queues = parse_queues(call, table_of(options), options.shared, 0, true);
    if (!queues)
        return to_int(exit_code::ok);
    require_queue_or_api(*queues, options.reader);
    session session(call, options.shared);
    stats::status_reader reader(session.pool(), options.reader);
    return session.run(show_status(session, reader, *queues, options.is_json));
}

command_table status_table() {
    static status_options options;
    return table_of(options);
}

} // namespace taskwire::tools::admin
