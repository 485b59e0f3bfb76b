#include <commands/bench/options.hpp>

#include <commands/bench/help_text.hpp>
#include <commands/bench/stamp.hpp>
#include <common/cli/takes.hpp>
#include <common/units/duration.hpp>
#include <common/units/size.hpp>

#include <algorithm>
#include <array>
#include <expected>
#include <format>

namespace taskwire::tools::bench {

namespace {

/// The most producers, and the most consumers. Each needs a channel, so the broker's channel_max
/// can be the lower limit.
constexpr std::uint16_t lanes_max = 1'000;
constexpr std::uint16_t prefetch_of_slot = 1;
constexpr std::uint64_t count_to_consume = 100'000;
constexpr std::uint64_t count_to_execute = 1'000;
constexpr std::chrono::seconds time_default{10};
constexpr std::uint64_t number_max = 1'000'000'000'000;
constexpr std::uint64_t size_max = std::uint64_t{128} << 20U;
constexpr std::array modes{bench_mode::publish, bench_mode::consume, bench_mode::both,
                           bench_mode::roundtrip, bench_mode::exec};

std::expected<std::uint64_t, std::string> parse_body_size(const std::string& text) {
    auto size = parse_size(text);
    if (size && (*size < stamp_size || *size > size_max))
        return std::unexpected(std::format(
            "must be {} to 128M, because each body holds a sequence number and a timestamp",
            stamp_size));
    return size;
}

option_group load_options(bench_options& out) {
    const number_range lanes{1, lanes_max};
    return {
        "Load",
        {{"-x,--producers", takes::number(out.producers, lanes), "Number of producers"},
         {"-y,--consumers", takes::number(out.consumers, lanes), "Number of consumers",
          "With exec, it is the number of commands that run at once."},
         {"-s,--size", takes::parsed("SIZE", out.size, parse_body_size, spell_size(out.size)),
          "Size of each body"},
         {"-q,--qos",
          takes::number(out.prefetch, {0, 65'535}),
          "Prefetch count of each consumer",
          "For exec the default is 1. 0 means no limit.",
          {.if_given = "it also applies to exec"}},
         {"-c,--confirm", takes::number(out.window, {1, 1'000'000}),
          "Limit on the unconfirmed messages of each producer",
          "Their total size is also limited, to 16M."},
         {"--confirm-timeout", takes::time(out.confirm_timeout, parse_positive_duration),
          "How long to wait for a confirm", "After that, the outcome of the message is unknown."},
         {"-C,--pmessages", takes::number(out.count, {1, number_max}),
          "Stop after N messages from each producer",
          "The default is 100000 for consume, and 1000 for exec without --rate."},
         {"-z,--time", takes::time(out.time, parse_positive_duration),
          "Stop after TIME (default: 10s without -C)"},
         {"-r,--rate", takes::number(out.rate, {1, 10'000'000}),
          "Messages per second from each producer",
          "They are sent on a fixed schedule. By default there is no limit."},
         {"--transient", takes::nothing(out.transient), "Publish non-persistent messages"}}};
}

option_group report_options(bench_options& out) {
    return {
        "Report",
        {{"--verify", takes::nothing(out.verify), "Count lost, duplicated and reordered messages",
          "The exit status is 1 if there are any."},
         {"--json", takes::nothing(out.json), "Print the report as one JSON object"}}};
}

command_table table_of(bench_options& out) {
    command_table table{.name = "bench",
                        .help = help_text(),
                        .groups = {load_options(out), report_options(out)},
                        .section = "bench"};
    for (const bench_mode each : modes)
        table.actions.emplace_back(to_string(each));
    add_shared_options(table, out.shared, {});
    return table;
}

void take_operands(const command_line& line, bench_options& out) {
    std::vector<std::string> words = line.operands;
    if (words.empty())
        throw usage_error("a mode is missing: publish, consume, both, roundtrip or exec");
    refuse_url(words.front());
    const auto found = std::find_if(modes.begin(), modes.end(), [&](bench_mode each) {
        return words.front() == to_string(each);
    });
    if (found == modes.end())
        throw usage_error(std::format("'{}' is not one of publish, consume, both, roundtrip, exec",
                                      words.front()));
    out.mode = *found;
    words.erase(words.begin());
    if (!words.empty() && out.mode != bench_mode::exec)
        throw usage_error(
            std::format("unexpected argument '{}'; only exec takes a COMMAND", words.front()));
    if (!words.empty())
        out.command = std::move(words);
}

void fill_defaults(const command_line& line, bench_options& out) {
    if (out.mode == bench_mode::consume && out.rate)
        throw usage_error("--rate does not apply to consume, which fills the queue first");
    if (out.mode == bench_mode::exec && !line.given.contains("--qos"))
        out.prefetch = prefetch_of_slot;
    if (out.fills_first() && !out.count)
        out.count = out.mode == bench_mode::exec ? count_to_execute : count_to_consume;
    if (!out.count && !out.time)
        out.time = time_default;
}

} // namespace

const char* to_string(bench_mode mode) {
    switch (mode) {
    case bench_mode::publish:
        return "publish";
    case bench_mode::consume:
        return "consume";
    case bench_mode::both:
        return "both";
    case bench_mode::roundtrip:
        return "roundtrip";
    case bench_mode::exec:
        break;
    }
    return "exec";
}

std::optional<std::string> parse_bench_options(const std::vector<std::string>& arguments,
                                               bench_options& out) {
    const command_line line = parse_command_line(table_of(out), arguments, out.shared.warnings);
    if (line.answer)
        return line.answer;
    take_operands(line, out);
    check(out.shared);
    fill_defaults(line, out);
    return std::nullopt;
}

command_table manual_table() {
    static bench_options options;
    return table_of(options);
}

} // namespace taskwire::tools::bench
