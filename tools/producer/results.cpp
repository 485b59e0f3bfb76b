#include <producer/results.hpp>

#include <encoding/base64.hpp>
#include <encoding/json_text.hpp>

#include <taskwire/printable.hpp>

#include <nlohmann/json.hpp>

namespace taskwire::tools::producer {

std::string print_line(print_choice choice, const tracked_task& task) {
    if (choice == print_choice::none)
        return {};
    if (choice == print_choice::id)
        return printable(task.id) + "\n";
    nlohmann::ordered_json line;
    line["task"] = task.number;
    if (task.file.empty())
        line["line"] = task.line;
    else
        line["file"] = task.file;
    line["id"] = task.id;
    if (!is_utf8(task.id)) {
        std::string bytes;
        append_base64(bytes, task.id);
        line["id_base64"] = bytes;
    }
    line["size"] = task.size;
    // A file's name need not be UTF-8.
    return line.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace) + "\n";
}

int exit_status(const run_end& end) {
    if (end.second_signal != 0)
        return exit_by_signal(end.second_signal);
    if (end.fault)
        return to_int(*end.fault);
    if (end.counts.unknown > 0 || !end.input_finished)
        return to_int(exit_code::temporary);
    if (end.has_bad_lines)
        return to_int(exit_code::data_error);
    if (end.counts.errors() > 0 || end.output_failed)
        return to_int(exit_code::failed_tasks);
    return to_int(exit_code::ok);
}

} // namespace taskwire::tools::producer
