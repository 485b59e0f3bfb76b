#include <producer/listed_tasks.hpp>

#include <io/descriptor.hpp>
#include <producer/results.hpp>

#include <system_error>

namespace taskwire::tools::producer {

std::uint64_t count_listed_tasks(const producer_options& options) {
    return options.input == input_kind::files ? options.files.size() : options.bodies.size();
}

listed_task load_listed_task(const producer_options& options, std::uint64_t number) {
    const record_options& records = options.reading.records;
    listed_task result{.task = {.number = number, .line = number}};
    if (options.input == input_kind::files) {
        result.task.file = options.files.at(number - 1);
        result.task.rejected = result.task.file + "\n";
        if (const auto fault = read_file(result.task.file, records.size_max, result.body))
            result.fault = fault == std::errc::file_too_large ? too_large : fault.message();
    } else {
        result.body = options.bodies.at(number - 1);
        result.task.rejected = add_frame(result.body, records);
        if (result.body.size() > records.size_max)
            result.fault = too_large;
    }
    return result;
}

} // namespace taskwire::tools::producer
