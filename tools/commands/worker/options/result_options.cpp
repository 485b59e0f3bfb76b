#include <commands/worker/options/result_options.hpp>

#include <common/cli/takes.hpp>
#include <common/units/size.hpp>
#include <queues/broker/work_queue_name.hpp>

#include <expected>
#include <format>

namespace taskwire::tools::worker {

namespace {

void check_fields(const worker_options& options) {
    if (options.runner() == runner_kind::stay_open)
        throw usage_error(
            "--fields cannot be combined with --stay-open, whose child reads each body itself");
    for (const std::string& each : options.command)
        if (each.starts_with("{.") && !each.contains('}'))
            throw usage_error(std::format(
                "'{}' lacks its closing brace; put a name with spaces in quotes", each));
}

std::expected<reply_timeouts, std::string> parse_reply_timeout(const std::string& text) {
    return parse_positive_duration(text).transform([](std::chrono::milliseconds time) {
        return reply_timeouts{.full = time, .unavailable = time};
    });
}

} // namespace

option_group result_options(worker_options& out) {
    using enum chain_format;
    return {
        "Fields and results",
        {{"--fields", takes::nothing(out.reads_fields),
          "Read the body as a JSON object, for placeholders such as {.name}",
          "{.a.b} is a nested field, and {.a[0]} an element of an array. Each field is also in "
          "$TASK_FIELD_NAME. A task that lacks a "
          "field fails without a retry."},
         {"--reply", takes::nothing(out.replies), "Send a task's stdout to its reply_to queue",
          "taskwire producer --wait needs this. A task replies once it has succeeded or failed "
          "permanently. Any producer "
          "can then make the worker write to any queue.",
          traits::distinctive},
         {"--reply-timeout",
          takes::parsed("TIME", out.reply_timeout, parse_reply_timeout,
                        spell_duration(out.reply_timeout.unavailable)),
          "How long tasks wait for an unavailable reply queue",
          "They keep their slots meanwhile, and then go to the failed queue. For a full reply "
          "queue, the default is 1m. If the caller's timeout passes first, "
          "the reply is discarded and the task is done.",
          {.is_rare = true, .if_given = "it also applies to a full one"}},
         {"--then", takes::text("QUEUE", out.next_queue),
          "Publish each line of stdout as a task to QUEUE",
          "This happens only if the command succeeds, and before its task is acknowledged.",
          traits::distinctive},
         {"--then-format",
          takes::one_of("HOW", out.next_format,
                        {{"lines", lines}, {"null", null}, {"whole", whole}, {"jsonl", jsonl}}),
          "How --then splits stdout into tasks",
          "HOW is lines, null, whole or jsonl, like the producer's options of those names."},
         {"--max-output",
          takes::parsed("SIZE", out.output_size_max, parse_size, spell_size(out.output_size_max)),
          "Fail a task that prints more for --reply or --then", "", traits::rare}}};
}

void check_result_options(const command_line& line, const worker_options& options) {
    const bool chains = !options.next_queue.empty();
    if (!chains && line.typed.contains("--then-format"))
        throw usage_error("--then-format needs --then");
    if (!chains && !options.replies && line.typed.contains("--max-output"))
        throw usage_error("--max-output needs --reply or --then");
    if (!chains && !options.replies && !options.reads_fields)
        return;
    const char* const name = chains ? "--then" : options.replies ? "--reply" : "--fields";
    if (!options.runs_commands())
        throw usage_error(std::format("{} needs a COMMAND or --shell{}", name,
                                      chains ? "; see also taskwire move" : ""));
    if (options.batch_size)
        throw usage_error(
            std::format("{} works on single tasks, so it cannot be combined with --batch", name));
    if (chains && !options.shared.must_exist)
        check_work_queue_name(options.next_queue);
    if (options.reads_fields)
        check_fields(options);
}

} // namespace taskwire::tools::worker
