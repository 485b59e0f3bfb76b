#include <taskwire/detail/async/records.hpp>

#include <taskwire/detail/async/completion_queue.hpp>
#include <taskwire/detail/async/process.hpp>
#include <taskwire/printable.hpp>

namespace taskwire {

std::string_view to_string(log_level level) {
    switch (level) {
    case log_level::debug:
        return "debug";
    case log_level::info:
        return "info";
    case log_level::warning:
        return "warning";
    case log_level::error:
        break;
    }
    return "error";
}

} // namespace taskwire

namespace taskwire::detail {

std::shared_ptr<const std::string> kept_names::keep(std::string_view name) {
    if (const auto found = young_.find(name); found != young_.end())
        return found->second;
    const auto found = old_.find(name);
    auto kept = found != old_.end() ? found->second : std::make_shared<const std::string>(name);
    if (young_.size() >= count_)
        old_ = std::exchange(young_, {});
    if (count_ != 0)
        young_.emplace(*kept, kept);
    return kept;
}

void log(completion_queue& queue, log_level level, std::string_view what, std::string_view part) {
    const auto& all = queue.records();
    if (!all.on_log)
        return;
    auto who = printable(part.empty() ? all.who : all.who + " " + std::string{part});
    queue.push([&all, level, text = printable(what), who = std::move(who)] {
        if (all.on_log) // a loop_client's destructor removes it
            all.on_log(level, text, who);
    });
}

void log_or_print(completion_queue& queue, log_level level, std::string_view text,
                  std::string_view part) {
    if (queue.records().on_log)
        log(queue, level, text, part);
    else
        print_to_stderr(printable(part) + ": " + printable(text));
}

void warn_of_unknown_parameters(completion_queue& queue, const connect_options& options) {
    for (const std::string& name : options.unknown_parameters)
        log_or_print(queue, log_level::warning, "ignoring the unknown parameter '" + name + "'",
                     "URI");
}

} // namespace taskwire::detail
