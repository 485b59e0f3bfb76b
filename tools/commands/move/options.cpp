#include <commands/move/options.hpp>

#include <commands/move/move.hpp>
#include <common/cli/takes.hpp>
#include <queues/admin/work_queue_pass.hpp>

#include <format>

namespace taskwire::tools::admin {

namespace {

command_help move_help() {
    return {
        .summary = "move tasks to another queue or broker",
        .usage = {"[OPTIONS] FROM TO", "--retries [OPTIONS] FROM [TO]"},
        .examples = {{"taskwire move mails later", "all ready tasks"},
                     {"taskwire move -n 100 later mails", "the first hundred"},
                     {"taskwire move --retries mails", "run its waiting retries now"},
                     {"taskwire move -H customer=7 mails later", "the tasks with this header"},
                     {"taskwire move --to-url amqp://new mails mails", "to another broker"}},
        .description =
            {"Each task is removed from FROM only after the broker has confirmed it in TO. If this "
             "command is killed, some tasks can be in both queues, but none is lost. It moves the "
             "tasks that are ready when it starts, with their properties and headers.",
             "It stops if TO is full or discards tasks. AMQP does not reveal a length limit that a "
             "policy sets. So unless TO is declared to reject tasks when it is full, tasks go one "
             "at a time, and it stops if the consumers of TO do not keep up. With --api-url, it "
             "reads the limits of TO instead.",
             "Delayed tasks and retries stay behind, and "
             "it prints the commands that move them.",
             "With a selection, the other tasks are replaced with copies, in their order.",
             "A moved task keeps its attempt count. To run failed tasks again, use taskwire failed "
             "QUEUE retry instead."},
        .common_options = {"--limit", "--retries", "--create", "--to-url", "--url"},
        .statuses = with_usual_statuses(
            {{"0", "The tasks were moved."},
             {"1", "An id was not found."},
             {"75", "Some tasks are still in FROM, or their outcome is unknown."}}),
    };
}

command_table table_of(move_options& out) {
    std::vector<option> options = with_reader_options(
        {{"-n,--limit", takes::number(out.count), "Move at most N tasks"},
         {"--retries", takes::nothing(out.takes_retries),
          "Move waiting retries instead, so that they run now",
          "TO defaults to FROM. Delayed tasks keep their start time."},
         {"--create", takes::nothing(out.shared.create), "Create TO if it is missing"},
         unchecked_option(out.is_unchecked),
         {"--to-url", takes::texts("URL", out.target.urls),
          "Destination broker (default: the same as --url)",
          "Options such as --cacert apply only to FROM. Use the URL's parameters for TO."},
         {"--to-url-file", takes::text("FILE", out.target.url_file), "Read --to-url from FILE"}},
        out.reader);
    std::erase_if(options, [](const option& each) { return each.names == "--failed-queue"; });
    command_table table = make_table("move", move_help(), std::move(options), out.shared, true);
    management::add_api_option(table, out.reader.api_url);
    add_selection_options(table, out.selected);
    table.typed_only.insert({"--create", "--retries"});
    table.only_one.push_back({"to-url-file", "to-url"});
    return table;
}

} // namespace

std::optional<move_options> parse_move_options(const invocation& call) {
    move_options options;
    command_line line;
    const auto queues = parse_queues(call, table_of(options), options.shared, 0, true, &line);
    if (!queues)
        return std::nullopt;
    if (queues->size() < (options.takes_retries ? 1U : 2U))
        throw usage_error(options.takes_retries ? "FROM is missing"
                                                : "give two queues, FROM and TO");
    if (queues->size() > 2)
        throw usage_error(std::format("unexpected argument '{}'", queues->at(2)));
    if (!options.shared.create)
        warn_if_typed(line, {"--queue-type"}, "without --create", options.shared.warnings);
    options.selection = make_selection(options.selected);
    options.reader.awaits_statistics = !options.takes_retries;
    options.from = queues->front();
    options.to = queues->back();
    if (options.from == options.to && !options.has_target_broker() && !options.takes_retries)
        throw usage_error("FROM and TO are the same queue; for another broker, give --to-url");
    return options;
}

command_table move_table() {
    static move_options options;
    return table_of(options);
}

} // namespace taskwire::tools::admin
