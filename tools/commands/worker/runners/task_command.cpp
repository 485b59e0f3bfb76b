#include <commands/worker/runners/task_command.hpp>

#include <commands/worker/command/task_fields.hpp>
#include <commands/worker/command/variables.hpp>
#include <common/encoding/text.hpp>
#include <common/task_format/task_parser.hpp>
#include <common/units/size.hpp>
#include <queues/broker/file_name.hpp>

#include <algorithm>
#include <format>

namespace taskwire::tools::worker {

namespace {

/// The kernel's limit for one argument or variable is 128 KiB with its final NUL.
constexpr std::size_t argument_size_max = (128 * std::size_t{1024}) - 1;

using check_result = std::expected<void, std::string>;

std::string expand(const text_template& source, const placeholder_values& values) {
    return replace_placeholders(source, [&values](const placeholder& each) {
        return std::string(values.at(each).substr(0, argument_size_max + 1));
    });
}

check_result check_argument(std::string_view argument, std::string_view body) {
    if (argument.contains('\0'))
        return std::unexpected("the body contains NUL, which no argument can; use stdin or {file}");
    if (argument.size() > argument_size_max)
        return std::unexpected(std::format("the body has {} and makes an argument longer than the "
                                           "system's 128 KiB; use stdin or {{file}}",
                                           format_size(body.size())));
    return {};
}

/// True for a lone dash, and for text that starts with a dash followed by a letter or another dash.
bool looks_like_option(std::string_view text) {
    constexpr std::string_view option_starts =
        "-ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
    return text == "-" || (text.starts_with('-') && option_starts.contains(text[1]));
}

check_result insert_values(const command_template& source, const placeholder_values& values,
                           task_command& command) {
    for (std::size_t index = 0; index < source.parts.size() && !source.is_shell_line; ++index) {
        command.argv[index] = expand(source.parts[index], values);
        if (auto result = check_argument(command.argv[index], values.body); !result)
            return result;
    }
    const text_template& line = source.parts.front(); // COMMAND's first word has no placeholders
    for (const placeholder& each : line.placeholders) {
        std::string variable = std::format("{}={}", variable_of(each, line),
                                           values.at(each).substr(0, argument_size_max));
        if (auto result = check_argument(variable, values.body); !result)
            return result;
        if (!std::ranges::contains(command.environment, variable))
            command.environment.push_back(std::move(variable));
    }
    for (const text_template& each : source.operands)
        if (looks_like_option(expand(each, values)))
            return std::unexpected(
                std::format("{0} looks like an option; write ./{0} for a file, --NAME={0} for the "
                            "value of an option, or -- before the first operand",
                            each.text));
    return {};
}

/// True if bash's arithmetic could run a part of the task as a command. Arithmetic also evaluates a
/// variable whose name appears in a value. So if a value mentions a TASK_ variable, all those
/// variables are checked.
bool has_code_in_arithmetic(const worker_options& options, const placeholder_values& values,
                            const task_command& command) {
    std::string named_values;
    const auto add = [&named_values](std::string_view variable) {
        named_values += variable.substr(variable.find('=') + 1);
    };
    std::ranges::for_each(find_named_variables(joined(options.command, " "), command.environment),
                          add);
    for (const text_template& part : options.parsed_command.parts)
        if (!options.parsed_command.is_shell_line && !part.placeholders.empty())
            named_values += expand(part, values);
    if (named_values.contains(task_prefix))
        for (const std::string& each : command.environment)
            if (each.starts_with(task_prefix))
                add(each);
    return may_run_as_code(named_values, options.arithmetic);
}

std::string_view missing_newline(const delivery& task, const worker_options& options) {
    return options.batch_size || task.body().ends_with('\n') ? "" : "\n";
}

} // namespace

std::expected<task_command, std::string>
make_task_command(const worker_options& options, placeholder_values values,
                  std::vector<std::string> environment,
                  const std::function<void(const std::string&)>& warn) {
    task_command command{options.command, std::move(environment)};
    if (options.fields) {
        auto fields = read_fields(values.body, options.command, *options.fields, warn);
        if (!fields)
            return std::unexpected("unfit for --fields: " + fields.error());
        set_field_variables(*fields, command.environment);
        command.fields = std::move(fields->placeholders);
        values.fields = command.fields;
    }
    if (const auto result = insert_values(options.parsed_command, values, command); !result)
        return std::unexpected("unfit as an argument: " + result.error());
    if (options.arithmetic != arithmetic_use::none &&
        has_code_in_arithmetic(options, values, command))
        return std::unexpected("unfit for the line's arithmetic: bash could run a value such as "
                               "n[$(command)] as code; pass that value on stdin");
    return command;
}

placeholder_values values_of(const task_info& task, std::string_view body, std::string_view file) {
    return {body, file, file_name_of(task.id), std::to_string(task.attempt),
            std::to_string(task.slot)};
}

std::string_view end_of_input(const delivery& task, const worker_options& options) {
    const bool is_read_as_line =
        (is_line(task) || options.reads_lines) && !options.keeps_exact_body;
    return is_read_as_line ? missing_newline(task, options) : end_of_file(task, options);
}

std::string_view end_of_file(const delivery& task, const worker_options& options) {
    return options.final_newline ? missing_newline(task, options) : "";
}

bool can_join_batch(const delivery& task, const worker_options& options) {
    const std::string_view body = task.body();
    const std::size_t end = std::min(body.find(options.terminator()), body.size());
    return !task.headers_fault() && end + 1 >= body.size();
}

void append_to_batch(std::string& input, const delivery& task, const worker_options& options) {
    input += task.body();
    if (!task.body().ends_with(options.terminator()))
        input += options.terminator();
}

} // namespace taskwire::tools::worker
