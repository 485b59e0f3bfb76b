#include <commands/top/top_view.hpp>

#include <common/units/duration.hpp>
#include <common/units/number.hpp>
#include <queues/stats/status_text.hpp>

#include <algorithm>
#include <array>
#include <cctype>
#include <format>
#include <functional>
#include <numeric>
#include <span>
#include <tuple>

namespace taskwire::tools::stats {

namespace {

constexpr std::size_t chart_height_max = 10;
constexpr std::size_t chart_gap = 3;

/// ANSI text styles: the N of the escape sequence `ESC [ N m`.
namespace style {
constexpr std::string_view plain;
constexpr std::string_view heading = "1";
constexpr std::string_view faint = "2";
constexpr std::string_view alert = "33";
constexpr std::string_view depth = "36";
constexpr std::string_view throughput = "32";
} // namespace style

/// Collects the lines of a screen. Text beyond the screen's width or height is left out.
class canvas {
  public:
    canvas(screen_size size, bool has_color) : size_(size), has_color_(has_color) {}

    std::size_t width() const { return size_.width; }
    std::size_t room() const { return size_.height - lines_.size(); }

    std::string painted(std::string text, std::string_view text_style,
                        std::size_t width_max) const {
        cut_to_width(text, width_max);
        return has_color_ && !text_style.empty()
                   ? std::format("\x1b[{}m{}\x1b[0m", text_style, text)
                   : text;
    }
    void add_painted(std::string line) {
        if (room() > 0)
            lines_.push_back(std::move(line));
    }
    void add(std::string text = {}, std::string_view text_style = style::plain) {
        add_painted(painted(std::move(text), text_style, size_.width));
    }
    /// Adds a blank line and a table, whose first line holds the headings.
    void add_table(std::vector<std::string> lines, std::size_t height_max) {
        constexpr std::size_t useful_height = 3;
        height_max = std::min(height_max, room());
        if (lines.size() < 2 || height_max < useful_height)
            return;
        if (lines.size() >= height_max) {
            const std::size_t hidden = lines.size() + 2 - height_max;
            lines.resize(height_max - 1);
            lines.back() = std::format("… and {} more", hidden);
        }
        add();
        for (const std::string& each : lines)
            add(each, &each == &lines.front() ? style::heading : style::plain);
    }
    std::vector<std::string> take() { return std::move(lines_); }

  private:
    screen_size size_;
    bool has_color_;
    std::vector<std::string> lines_;
};

std::string spell_rate(std::optional<double> per_s) {
    if (per_s && *per_s >= 0.0001 && *per_s < 0.95) // one decimal is too coarse for slow tasks
        return std::format("{:.2g}/s", *per_s);
    return per_s ? format_rate(*per_s) : "?";
}

std::string spell_time_left(const trend& queue_trend) {
    const auto left = queue_trend.time_until_empty();
    return left ? format_duration(*left) : "-";
}

std::string lower_case(std::string_view heading) {
    std::string result(heading);
    std::ranges::transform(result, result.begin(), [](unsigned char each) {
        return static_cast<char>(std::tolower(each));
    });
    return result;
}

/// Returns a sort key that is greater for a queue that needs attention more urgently.
auto trouble_of(const queue_status& queue) {
    const bool is_unserved = queue.ready > 0U && queue.consumers == 0U && queue.workers.empty();
    const bool has_sick_worker =
        queue.silent_workers > 0U || std::ranges::any_of(queue.workers, [](const auto& each) {
            return !each.not_ready.empty();
        });
    return std::tuple(queue.state != queue_state::available, queue.is_paused == true,
                      has_sick_worker, queue.failed > 0U, is_unserved, queue.ready > 0U);
}

/// The columns of `taskwire status`, with the rate columns inserted before the last column. The
/// rate columns must be given an element of `state.queues` itself, not a copy, because they find
/// the queue's trend by the element's address.
std::vector<queue_column> columns_with_rates(const top_state& state) {
    using status = const queue_status&;
    const auto trend_of = [&state](status queue) -> const trend& {
        return state.trends[static_cast<std::size_t>(&queue - state.queues.data())];
    };
    std::vector<queue_column> columns = queue_columns();
    columns.insert(
        columns.end() - 1,
        {{"IN", '>', [=](status each) { return spell_rate(trend_of(each).rate_in()); }},
         {"OUT", '>', [=](status each) { return spell_rate(trend_of(each).rate_out()); }},
         {"EMPTY IN", '>', [=](status each) { return spell_time_left(trend_of(each)); }}});
    return columns;
}

/// Fits the queue table into `width`. Drops columns from the right, except the last, and then
/// shortens the queue names, so that the last column, the queue's state, stays visible.
std::vector<std::string> fit_queue_rows(std::vector<text_row> rows, std::string alignments,
                                        std::size_t width) {
    constexpr std::size_t column_count_min = 3; // name, ready and state
    constexpr std::size_t name_width_min = 5;
    for (std::size_t name_width = width;;) {
        std::vector<std::string> lines = align_rows(rows, alignments);
        if (join_lines(lines, width) == join_lines(lines) || name_width <= name_width_min)
            return lines;
        if (alignments.size() > column_count_min)
            alignments.erase(alignments.end() - 2);
        else
            --name_width;
        for (text_row& row : rows) {
            if (row.size() > alignments.size())
                row.erase(row.end() - 2);
            cut_to_width(row.front(), name_width);
        }
    }
}

/// The queue table has no column of workers, because `top` lists the workers separately. If not all
/// queues fit, those that need attention come first.
std::vector<std::string> queue_lines(const top_state& state, screen_size room) {
    std::vector<queue_column> columns = columns_with_rates(state);
    std::erase_if(columns, [](const queue_column& each) { return each.heading == "WORKERS"; });
    std::vector<text_row> rows = queue_rows(columns, state.queues);
    std::vector<std::size_t> order(state.queues.size());
    std::iota(order.begin(), order.end(), 0);
    if (rows.size() >= room.height)
        std::ranges::sort(order, std::greater{}, [&](std::size_t index) {
            return std::pair(trouble_of(state.queues[index]), order.size() - index);
        });
    std::vector<text_row> sorted{rows.front()};
    for (const std::size_t index : order)
        sorted.push_back(std::move(rows[index + 1]));
    return fit_queue_rows(std::move(sorted), alignments_of(columns), room.width);
}

/// Ends each truncated line with an ellipsis, so that part of an id is not taken for a whole id.
std::vector<std::string> mark_cuts(std::vector<std::string> lines, std::size_t width) {
    for (std::string& each : lines) {
        const std::size_t size = each.size();
        cut_to_width(each, width);
        if (each.size() < size && width > 0) {
            cut_to_width(each, width - 1);
            each += "…";
        }
    }
    return lines;
}

/// The table of running tasks, oldest first. On a narrow screen, the WORKER column and then the
/// QUEUE column are dropped to make room for STDERR.
std::vector<std::string> task_lines(const std::vector<queue_status>& queues, std::size_t width) {
    constexpr std::size_t stderr_width_min = 30;
    std::vector<std::pair<std::chrono::milliseconds, text_row>> tasks;
    for (const queue_status& each : queues)
        for (const worker_report& worker : each.workers)
            for (const worker_report::running_task& task : worker.oldest_tasks)
                tasks.emplace_back(task.age, text_row{format_duration(task.age), each.queue,
                                                      std::format("{}:{}", worker.host, worker.pid),
                                                      task.id, task.stderr_line});
    std::ranges::sort(tasks, std::greater{});
    std::vector<text_row> rows{{"AGE", "QUEUE", "WORKER", "RUNNING TASK", ""}};
    for (auto& [age, row] : tasks) {
        if (!row.back().empty())
            rows.front().back() = "STDERR";
        rows.push_back(std::move(row));
    }
    for (std::string alignments = "><<<<";; alignments.pop_back()) {
        std::vector<std::string> lines = align_rows(rows, alignments);
        const std::size_t column = lines.front().find("STDERR");
        if (column == std::string::npos || column + stderr_width_min <= width ||
            alignments == "><<")
            return mark_cuts(std::move(lines), width);
        for (text_row& row : rows)
            row.erase(row.end() - 3);
    }
}

/// Bars for the last `size.width` values, the oldest at the left. An unknown value leaves a gap.
struct chart {
    double top = 0;
    std::vector<std::string> lines;

    chart(const std::vector<std::optional<double>>& all, screen_size size) {
        static constexpr std::array bars{" ", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"};
        constexpr long steps = bars.size() - 1;
        const auto values = std::span(all).last(std::min(all.size(), size.width));
        for (const std::optional<double> each : values)
            top = std::max(top, each.value_or(0));
        const auto height = static_cast<long>(size.height);
        const double scale = top > 0 ? static_cast<double>(steps * height) / top : 0;
        for (long row = height - 1; row >= 0; --row) {
            std::string& line = lines.emplace_back();
            for (const std::optional<double> each : values) {
                // Rounded without std::lround, because loading libm would slow down every start.
                const auto halves = static_cast<long>(2 * each.value_or(0) * scale);
                const long level = each ? std::max((halves + 1) / 2, 1L) : 0;
                line += bars[static_cast<std::size_t>(std::clamp(level - row * steps, 0L, steps))];
            }
        }
    }
};

void add_charts(canvas& screen, const std::string& queue, const trend& queue_trend,
                std::size_t height) {
    const std::size_t width = (screen.width() - chart_gap) / 2;
    const chart depth(queue_trend.depths(), {width, height});
    const chart throughput(queue_trend.throughputs(), {width, height});
    const auto add_pair = [&](const std::string& left, std::string_view left_style,
                              const std::string& right, std::string_view right_style) {
        screen.add_painted(screen.painted(std::format("{:{}}", left, width), left_style, width) +
                           std::string(chart_gap, ' ') + screen.painted(right, right_style, width));
    };
    screen.add();
    add_pair(
        std::format("{}: ready, up to {}", queue, grouped(static_cast<std::uint64_t>(depth.top))),
        style::faint, std::format("{}: finished, up to {}", queue, spell_rate(throughput.top)),
        style::faint);
    for (std::size_t row = 0; row < height; ++row)
        add_pair(depth.lines[row], style::depth, throughput.lines[row], style::throughput);
}

} // namespace

std::vector<std::string> render_screen(const top_state& state, screen_size size, bool has_color) {
    constexpr std::size_t chart_width_min = 30;
    constexpr std::size_t chart_head_height = 2;
    canvas screen(size, has_color);
    screen.add(std::format("taskwire top   {}   {}   q quits", state.broker, state.time),
               style::faint);
    if (!state.outage.empty())
        screen.add(state.outage + "; trying again", style::alert);
    screen.add_table(queue_lines(state, {size.width, screen.room()}), screen.room());
    for (const queue_status& each : state.queues) {
        if (each.problem)
            screen.add(each.problem->problem, style::alert);
        for (const std::string& remark : remarks_on(each))
            screen.add(remark, style::faint);
    }
    if (const std::string unchecked = describe_unchecked(state.queues); !unchecked.empty())
        screen.add(unchecked, style::faint);
    // The charts get up to half of the remaining lines.
    const std::size_t share = screen.room() / 2 / std::max<std::size_t>(state.queues.size(), 1);
    if (share > chart_head_height && size.width >= chart_width_min)
        for (std::size_t index = 0; index < state.queues.size(); ++index)
            add_charts(screen, state.queues[index].queue, state.trends[index],
                       std::min(share - chart_head_height, chart_height_max));
    const std::vector<std::string> tasks = task_lines(state.queues, size.width);
    const std::size_t task_height =
        tasks.size() > 1 ? std::min(tasks.size() + 1, screen.room() / 2) : 0;
    screen.add_table(worker_lines(state.queues), screen.room() - task_height);
    screen.add_table(tasks, screen.room());
    return screen.take();
}

std::string render_plain(const top_state& state) {
    if (!state.outage.empty())
        return std::format("{} {}\n", state.time, state.outage);
    const std::vector<queue_column> columns = columns_with_rates(state);
    std::string result;
    for (const queue_status& queue : state.queues) {
        result += std::format("{} {}: {}", state.time, queue.queue, columns.back().cell_of(queue));
        for (const queue_column& each : std::span(columns).subspan(1, columns.size() - 2)) {
            const bool starts_group = each.heading == "READY" || each.heading == "IN";
            result += std::format("{} {} {}", starts_group ? ';' : ',', lower_case(each.heading),
                                  each.cell_of(queue));
        }
        result += '\n';
    }
    return result;
}

} // namespace taskwire::tools::stats
