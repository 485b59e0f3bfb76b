#include <commands/producer/results.hpp>

#include <common/encoding/base64.hpp>
#include <common/encoding/json_text.hpp>
#include <common/encoding/text.hpp>

#include <taskwire/printable.hpp>

#include <nlohmann/json.hpp>

#include <format>

namespace taskwire::tools::producer {

namespace {

/// Adds `bytes` as the member `name`. JSON cannot hold bytes that are not UTF-8, so such bytes are
/// also added without loss as NAME_base64.
void add_bytes(nlohmann::ordered_json& to, const std::string& name, std::string_view bytes) {
    to[name] = bytes;
    if (!is_utf8(bytes)) {
        std::string encoded;
        append_base64(encoded, bytes);
        to[name + "_base64"] = encoded;
    }
}

/// The members that name a task.
nlohmann::ordered_json identify(const tracked_task& task) {
    nlohmann::ordered_json line;
    line["task"] = task.number;
    if (task.file.empty())
        line["line"] = task.line;
    else
        line["file"] = task.file;
    add_bytes(line, "id", task.id);
    return line;
}

} // namespace

std::string label_of(const tracked_task& task, input_kind input) {
    switch (input) {
    case input_kind::files:
        return std::format("task {} ({})", task.number, task.file);
    case input_kind::standard_input:
        return std::format("task {} (line {})", task.number, task.line);
    case input_kind::bodies:
        break;
    }
    return std::format("task {}", task.number);
}

std::string print_line(print_choice choice, const tracked_task& task) {
    if (choice == print_choice::none)
        return {};
    if (choice == print_choice::id)
        return printable(task.id) + "\n";
    nlohmann::ordered_json line = identify(task);
    line["size"] = task.size;
    // Replace invalid bytes instead of throwing, because a file's name need not be UTF-8.
    return line.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace) + "\n";
}

std::string result_line(const tracked_task& task, const reply_status& status,
                        std::string_view output) {
    nlohmann::ordered_json line = identify(task);
    line["ok"] = !status.error;
    line["status"] = status.exit_status ? nlohmann::ordered_json(*status.exit_status) : nullptr;
    line["attempt"] = status.attempt ? nlohmann::ordered_json(*status.attempt) : nullptr;
    add_bytes(line, "output", output);
    line["stderr"] = status.stderr_tail;
    if (status.error)
        line["error"] = *status.error;
    std::string text;
    append_json(text, line);
    return text + "\n";
}

int exit_status(const run_end& end) {
    if (end.second_signal != 0)
        return exit_by_signal(end.second_signal);
    if (end.fault)
        return to_int(*end.fault);
    if (end.counts.unknown > 0 || end.results.missing > 0 || !end.input_finished)
        return to_int(exit_code::temporary);
    if (end.has_bad_lines)
        return to_int(exit_code::data_error);
    if (end.counts.errors() > 0 || end.results.failed > 0 || end.output_failed)
        return to_int(exit_code::failed_tasks);
    return to_int(exit_code::ok);
}

} // namespace taskwire::tools::producer
