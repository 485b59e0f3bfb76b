#include <commands/worker/runners/output_capture.hpp>

#include <common/input/json_task.hpp>
#include <common/input/records.hpp>
#include <common/units/size.hpp>

#include <expected>
#include <format>
#include <memory>
#include <utility>

namespace taskwire::tools::worker {

namespace {

record_options framing_of(chain_format format) {
    return {.cut = format == chain_format::null    ? framing::null
                   : format == chain_format::whole ? framing::whole
                                                   : framing::lines,
            .skip_blank = format == chain_format::jsonl};
}

/// Fills `output.next_tasks`. An empty output yields no task in any format.
/// *Errors*: returns an error message.
std::expected<void, std::string> split_into_tasks(chain_format format,
                                                  scheduling::run_output& output) {
    record_splitter splitter(framing_of(format));
    splitter.feed(output.bytes);
    splitter.finish();
    json_task_reader reader({});
    while (const std::optional<record> found =
               output.bytes.empty() ? std::nullopt : splitter.next()) {
        if (const auto fault =
                format == chain_format::jsonl ? reader.read(found->body) : std::nullopt) {
            return std::unexpected(std::format(
                "line {} of stdout: {}{}", found->line, fault->text,
                fault->is_record ? "; to publish each line as a body, omit --then-format" : ""));
        }
        output.next_tasks.push_back(
            std::string_view(output.bytes).substr(found->at, found->body.size()));
    }
    return {};
}

scheduling::run_result unfit(scheduling::run_result run, const std::string& reason) {
    return {.status = scheduling::run_status::failed,
            .wall_time = run.wall_time,
            .error = "unfit as a result: " + reason,
            .stderr_tail = std::move(run.stderr_tail),
            .may_succeed = false};
}

} // namespace

bool wants_reply(const worker_options& options, const delivery& task) {
    return options.replies && !task.properties().reply_to.value_or("").empty();
}

bool output_capture::is_needed(const worker_options& options, const delivery& task) {
    return !options.next_queue.empty() || wants_reply(options, task);
}

bool output_capture::take(std::string_view bytes) {
    if (is_too_large_)
        return true;
    is_too_large_ = bytes_.size() + bytes.size() > options_->output_size_max;
    if (is_too_large_)
        std::string().swap(bytes_);
    else
        bytes_ += bytes;
    return !is_too_large_;
}

scheduling::run_result output_capture::finish(scheduling::run_result result) {
    if (is_too_large_) {
        return unfit(std::move(result), std::format("stdout is larger than --max-output ({})",
                                                    format_size(options_->output_size_max)));
    }
    if (is_left_open_ && is_success(result)) {
        return unfit(std::move(result),
                     "a background process kept stdout open after the command had exited; wait for "
                     "that process, or redirect its output");
    }
    const auto output = std::make_shared<scheduling::run_output>();
    output->bytes = std::move(bytes_);
    if (is_success(result) && !options_->next_queue.empty())
        if (const auto status = split_into_tasks(options_->next_format, *output); !status)
            return unfit(std::move(result), status.error());
    result.output = output;
    return result;
}

} // namespace taskwire::tools::worker
