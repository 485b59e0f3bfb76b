#include <input/csv_layout.hpp>

#include <encoding/json_text.hpp>
#include <encoding/text.hpp>
#include <input/csv_sample.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <span>
#include <utility>

namespace taskwire::tools {

namespace {

constexpr std::string_view usual_separators = ",;\t|";
constexpr std::size_t sample_row_count = 30;
constexpr std::size_t sample_size_max = std::size_t{1} << 20U;
constexpr std::size_t shown_name_size = 40;

std::string quoted_name(std::string_view name) {
    return fmt::format("'{}'", name == "\t" ? "\\t" : name.substr(0, shown_name_size));
}

/// Other formats that are easily mistaken for CSV.
std::optional<input_fault> check_format(std::string_view text) {
    if (text.starts_with("PK\3\4") || text.starts_with("\xd0\xcf\x11\xe0"))
        return input_fault{"stdin is a workbook or an archive, not CSV", "save the sheet as CSV"};
    const std::size_t inner = text.find_first_not_of(" \t\r\n", 1);
    if ((text.starts_with('[') || text.starts_with('{')) && inner != std::string_view::npos &&
        (text[inner] == '{' || text[inner] == '"'))
        return input_fault{"stdin is JSON, not CSV", "use --records instead of --csv"};
    return std::nullopt;
}

/// Finds a layout step by step. Each step can set its fault.
class layout_finder {
  public:
    layout_finder(std::string_view text, more_input more, const csv_options& options)
        : text_(text.substr(0, sample_size_max)),
          is_whole_(more == more_input::none && text.size() <= sample_size_max),
          can_grow_(more != more_input::none && text.size() <= sample_size_max),
          is_hurried_(more == more_input::abandoned),
          options_(options),
          layout_{.separator = options.separator} {}

    std::optional<csv_layout> find() {
        skip_known_lines();
        const std::vector<csv_sample> samples = take_samples();
        if (samples.empty())
            return std::nullopt;
        if (row_count() > 1)
            layout_.fault = check_format(rest());
        const csv_sample sample = choose_sample(samples);
        layout_.separator = sample.separator;
        if (!layout_.fault && sample.rows.empty())
            check_missing_header();
        else if (!layout_.fault)
            read_header(sample);
        return std::move(layout_);
    }

  private:
    std::string_view rest() const { return text_.substr(layout_.preamble_size); }
    bool is_header_known() const { return options_.header_line || options_.lacks_header; }
    void fail(std::string problem, std::string remedy) {
        if (!layout_.fault)
            layout_.fault = {std::move(problem), std::move(remedy)};
    }

    void skip_line() {
        const std::size_t end = std::min(rest().find_first_of("\r\n"), rest().size());
        const std::size_t end_size = rest().substr(end).starts_with("\r\n") ? 2 : 1;
        layout_.preamble_size += std::min(end + end_size, rest().size());
        ++layout_.first_line;
    }

    /// The byte order mark, Excel's `sep=;`, and all lines before --header-line.
    void skip_known_lines() {
        layout_.preamble_size = text_.starts_with(utf8_mark) ? utf8_mark.size() : 0;
        std::string_view first = rest().substr(0, rest().find_first_of("\r\n"));
        first.remove_prefix(first.starts_with('"') ? 1 : 0);
        if (first.starts_with("sep=") && first.size() > 4 &&
            static_cast<unsigned char>(first[4]) < 0x80 &&
            first.find_first_not_of(std::string{first[4], '"'}, 4) == std::string_view::npos) {
            layout_.separator = options_.separator.value_or(first[4]);
            skip_line();
        }
        while (layout_.first_line < options_.header_line.value_or(0) && !rest().empty())
            skip_line();
    }

    csv_sample sample_with(std::optional<char> separator) const {
        return take_sample(rest(), is_whole_, separator, layout_.first_line, row_count());
    }
    std::size_t row_count() const {
        return layout_.separator && is_header_known() ? 1 : sample_row_count;
    }

    /// One for each possible separator; none if more text is needed.
    std::vector<csv_sample> take_samples() const {
        std::vector<csv_sample> result;
        for (const char each : layout_.separator ? std::string(1, *layout_.separator)
                                                 : std::string(usual_separators)) {
            result.push_back(sample_with(each));
            if (can_grow_ && result.back().rows.size() < (is_hurried_ ? 1 : row_count()))
                return {};
        }
        return result;
    }

    csv_sample choose_sample(const std::vector<csv_sample>& samples) {
        if (layout_.separator)
            return samples.front();
        const auto score = [this](const csv_sample& each) {
            return count_agreeing_rows(each, options_.header_line.has_value());
        };
        const auto best = std::ranges::max_element(samples, {}, score);
        if (score(*best) == 0 || options_.columns.size() == 1)
            return sample_with(std::nullopt);
        const auto is_undivided = [](const sample_row& row) { return row.cells.size() == 1; };
        const auto rival = std::ranges::find_if(samples, [&](const csv_sample& each) {
            const bool is_close =
                2 * score(each) > score(*best) && std::ranges::none_of(each.rows, is_undivided);
            return &each != &*best && (is_close || score(each) == score(*best));
        });
        if (rival != samples.end()) {
            const auto name = [](const csv_sample& of) {
                return quoted_name(std::string(1, of.separator.value_or(' ')));
            };
            fail(fmt::format("line {}: the separator could be {} or {}", best->rows.front().line,
                             name(*best), name(*rival)),
                 "choose one with --separator");
        }
        return *best;
    }

    /// Empty input has no tasks, and is no error.
    void check_missing_header() {
        if (!is_whole_)
            fail("there is no complete row in the first MiB",
                 "check for a quote that is not closed");
        else if (options_.header_line > 1)
            fail(fmt::format("there is no header at line {}", options_.header_line.value_or(1)),
                 "check --header-line");
    }

    void read_header(const csv_sample& sample) {
        if (options_.lacks_header) {
            layout_.columns = options_.columns;
            while (options_.columns.empty() &&
                   layout_.columns.size() < sample.rows.front().cells.size())
                layout_.columns.push_back(std::to_string(layout_.columns.size() + 1));
            return;
        }
        const std::size_t index = options_.header_line ? 0 : find_header(sample);
        const sample_row& header = sample.rows[index];
        layout_.preamble_size += header.end;
        layout_.first_line = header.next_line;
        if (!header.fault.empty())
            return fail(fmt::format("line {}: {}", header.line, header.fault),
                        "if this line is not the header, give --header-line");
        if (index > 0) {
            layout_.warnings.push_back(
                fmt::format("line {} is the header, and the lines above it are skipped as a title; "
                            "if that is wrong, give --header-line",
                            header.line));
        }
        layout_.columns = options_.columns;
        if (options_.columns.empty()) {
            name_columns(header);
            check_unnamed_columns(sample, index);
            if (!options_.header_line)
                warn_of_doubtful_header(header);
        } else if (!options_.header_line) {
            layout_.warnings.push_back(fmt::format("--columns replaces the header in line {}; if "
                                                   "that line is a task, give --no-header",
                                                   header.line));
        }
    }

    void warn_of_doubtful_header(const sample_row& header) {
        // A `#` alone is a usual name for a column of row numbers.
        if (const std::string_view first = trimmed(header.cells.front());
            first.starts_with('#') && first != "#") {
            layout_.warnings.push_back(
                fmt::format("line {} is taken as the header, although it starts with '#'; if it "
                            "is a comment, give --header-line",
                            header.line));
        } else if (has_number(header)) {
            layout_.warnings.push_back(
                fmt::format("line {} is taken as the header, although it has a number; if it is a "
                            "task, give --no-header, and if it is a title, --header-line",
                            header.line));
        }
    }

    void name_columns(const sample_row& header) {
        std::map<std::string_view, std::size_t> numbers;
        for (const std::string& cell : std::span(header.cells).first(header.width())) {
            const std::string_view name = trimmed(cell);
            layout_.columns.emplace_back(name);
            const auto [first, is_new] = numbers.emplace(name, layout_.columns.size());
            if (name.find('\0') != std::string_view::npos)
                fail(fmt::format("line {}: the header contains a NUL byte", header.line),
                     "if the input is UTF-16, give --encoding utf-16");
            if (!is_utf8(name))
                fail(fmt::format("line {}: the header is not UTF-8", header.line),
                     std::string(encoding_remedy));
            if (!is_new && !name.empty()) {
                fail(fmt::format("line {}: columns {} and {} have the same name, {}", header.line,
                                 first->second, layout_.columns.size(), quoted_name(name)),
                     "name all columns with --columns NAME,NAME,…");
            }
        }
    }

    /// A column without a name is ignored if it is empty. A few rows that are longer than the
    /// header are refused later, one by one.
    void check_unnamed_columns(const csv_sample& sample, std::size_t index) {
        const sample_row& header = sample.rows[index];
        const sample_row& full = sample.rows[std::max(index, find_first_full_row(sample))];
        const auto rows = std::span(sample.rows).subspan(index + 1);
        for (std::size_t column = 0; column < std::max(header.cells.size(), full.width());
             ++column) {
            const auto has_value = [column](const sample_row& row) {
                return column < row.cells.size() && !row.cells[column].empty();
            };
            const auto count = static_cast<std::size_t>(std::ranges::count_if(rows, has_value));
            const bool is_used = column < header.cells.size() ? count > 0 : 2 * count > rows.size();
            if (!is_used || options_.allows_ragged_rows ||
                (column < layout_.columns.size() && !layout_.columns[column].empty()))
                continue;
            std::string remedy =
                "name all columns with --columns NAME,NAME,…, or give --ragged to use its number";
            if (&full != &header)
                remedy += fmt::format("; if line {} is a title, give --header-line {}", header.line,
                                      full.line);
            if (header.cells.size() == 1 && !options_.separator)
                remedy += fmt::format("; if there is only one column, give --header-line {}",
                                      header.line);
            return fail(
                fmt::format("line {}: column {} has values, but its name in the header is empty",
                            header.line, column + 1),
                remedy);
        }
    }

    std::string_view text_;
    bool is_whole_;
    bool can_grow_;
    bool is_hurried_;
    const csv_options& options_;
    csv_layout layout_;
};

} // namespace

std::optional<csv_layout> find_layout(std::string_view text, more_input more,
                                      const csv_options& options) {
    return layout_finder(text, more, options).find();
}

} // namespace taskwire::tools
