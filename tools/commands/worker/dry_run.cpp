#include <commands/worker/dry_run.hpp>

#include <commands/worker/command/variables.hpp>
#include <commands/worker/runners/child_protocol.hpp>
#include <commands/worker/runners/task_command.hpp>
#include <commands/worker/runners/task_environment.hpp>
#include <commands/worker/runners/verdict.hpp>
#include <common/cli/shell_word.hpp>
#include <common/encoding/text.hpp>
#include <common/process/temporary_folder.hpp>
#include <common/units/size.hpp>
#include <queues/admin/peeker.hpp>

#include <taskwire/printable.hpp>

#include <algorithm>
#include <csignal>
#include <format>
#include <ranges>
#include <utility>

namespace taskwire::tools::worker {

namespace {

constexpr std::size_t shown_input_size_max = 1024;

/// Like shell_word(), but with bash's escapes for bytes that must not reach a terminal.
std::string printable_word(std::string_view text) {
    if (printable(text) == text)
        return shell_word(std::string(text));
    std::string word = "$'";
    for (; !text.empty(); text.remove_prefix(first_character(text).size())) {
        const std::string_view character = first_character(text);
        if (printable(character) == character && character != "'" && character != "\\")
            word += character;
        else
            for (const char byte : character)
                word += byte == '\n' ? "\\n" : std::format("\\x{:02x}", std::uint8_t(byte));
    }
    return word + "'";
}

std::string quoted_start(std::string_view text) {
    const std::string_view start = shortened(text, shown_input_size_max);
    return std::format("{:?}{}", start,
                       start == text ? "" : std::format("… ({})", format_size(text.size())));
}

/// A command line of the same meaning, with the values in place of the placeholders.
std::string describe_command(const worker_options& options, const task_command& command,
                             placeholder_values values) {
    if (!options.parsed_command.is_shell_line)
        return joined(command.argv | std::views::transform(printable_word), " ");
    values.fields = command.fields;
    const std::string line =
        replace_placeholders(options.parsed_command.parts.front(), [&](const placeholder& each) {
            const std::string_view value = values.at(each);
            const bool is_plain = printable(value) == value &&
                                  value.find_first_of("\"$`\\") == std::string_view::npos;
            if (!each.is_quoted)
                return printable_word(value);
            return is_plain ? std::string(value) : '"' + printable_word(value) + '"';
        });
    return std::string(trimmed(line));
}

/// Returns the command line for a task, and the values of the variables that the line names.
/// *Errors*: returns why the task is unfit.
std::expected<std::string, std::string> describe_run(const delivery& message, const task_info& task,
                                                     const worker_options& options) {
    if (const auto unfit =
            options.stays_open ? check_fitness(message, options) : check_headers(message))
        return std::unexpected(unfit->error);
    const std::string file = temporary_folder() + "/taskwire-XXXXXX";
    const placeholder_values values = values_of(task, message.body(), file);
    const auto command = make_task_command(options, values, task_environment(task));
    if (!command)
        return std::unexpected(command.error());
    std::string text = describe_command(options, *command, values) + '\n';
    for (const text_template& part : options.parsed_command.parts)
        for (const std::string_view each : find_named_variables(part.text, command->environment))
            if (!options.stays_open) // a long-lived child gets no per-task variables
                text += std::format("# ${}: {}\n", each.substr(0, each.find('=')),
                                    quoted_start(each.substr(each.find('=') + 1)));
    return text;
}

/// What the worker would do with the tasks of one queue.
class run_preview {
  public:
    run_preview(const worker_options& options, std::string queue)
        : options_(options), queue_(std::move(queue)) {}

    void add(const delivery& message) {
        const bool joins_batch = options_.batch_size && can_join_batch(message, options_);
        if (!joins_batch)
            end_run();
        if (run_.task_count++ == 0) {
            task_info task = describe_task(message, "NEW-ID");
            task.queue = queue_;
            run_.id = printable(task.id);
            run_.command = describe_run(message, task, options_);
        }
        if (options_.stays_open)
            append_request(run_.input, message, "TICKET", queue_, options_);
        else if (options_.batch_size)
            append_to_batch(run_.input, message, options_);
        else
            run_.input.append(message.body()).append(end_of_input(message, options_));
        if (!joins_batch || run_.task_count == options_.batch_size)
            end_run();
    }

    std::string finish() {
        end_run();
        return std::move(text_);
    }

    bool has_unfit_task() const { return has_unfit_task_; }

  private:
    struct planned_run {
        std::size_t task_count = 0;
        std::string id = {}; // of the first task
        std::expected<std::string, std::string> command = {};
        std::string input = {};
    };

    void end_run() {
        const planned_run run = std::exchange(run_, planned_run());
        if (run.task_count == 0)
            return;
        text_ += run.task_count > 1 ? std::format("# a batch of {} tasks\n", run.task_count)
                                    : std::format("# task {}\n", run.id);
        text_ += run.command
                     ? std::format("{}# stdin: {}\n\n", *run.command, describe_input(run.input))
                     : std::format("# would fail: {}\n\n", printable(run.command.error()));
        has_unfit_task_ |= !run.command;
    }

    std::string describe_input(std::string_view input) const {
        if (options_.input == stdin_source::body)
            return quoted_start(input);
        return options_.input == stdin_source::empty ? "empty" : "unreadable";
    }

    const worker_options& options_;
    std::string queue_;
    planned_run run_;
    std::string text_;
    bool has_unfit_task_ = false;
};

asio::awaitable<int> preview_queues(const worker_options& options, admin::session& session) {
    admin::peeker_options reading;
    reading.count =
        std::min(admin::peeked_count_max, options.task_count_max.value_or(std::max<std::uint64_t>(
                                              reading.count, options.batch_size.value_or(1))));
    const task_selection all_tasks;
    const client main_client = co_await session.pool().open_main();
    bool has_unfit_task = false;
    for (const queue_choice& queue : options.queues) {
        run_preview preview(options, queue.name);
        admin::peeker tasks(session, reading, all_tasks, queue.name,
                            std::bind_front(&run_preview::add, &preview));
        const int exit_status = co_await tasks.read(main_client);
        if (tasks.was_interrupted())
            session.log().warning("interrupted" + tasks.describe_changes());
        if (exit_status != 0)
            co_return exit_status;
        if (!admin::print(preview.finish()))
            co_return exit_by_signal(SIGPIPE);
        tasks.summarize();
        has_unfit_task |= preview.has_unfit_task();
    }
    co_return to_int(has_unfit_task ? exit_code::failed_tasks : exit_code::ok);
}

} // namespace

int dry_run(const worker_options& options, admin::session& session) {
    return session.run(preview_queues(options, session));
}

} // namespace taskwire::tools::worker
