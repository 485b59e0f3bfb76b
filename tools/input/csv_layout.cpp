#include <input/csv_layout.hpp>

#include <encoding/json_text.hpp>
#include <encoding/text.hpp>
#include <input/csv_sample.hpp>
#include <input/format_hints.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <utility>

namespace taskwire::tools {

namespace {

constexpr std::string_view usual_separators = ",;\t|";
constexpr std::size_t sample_row_count = 30;
constexpr std::size_t notes_row_count = 1'000; // are sampled if the first rows look like notes
constexpr std::size_t shown_name_size = 40;

std::string quoted_name(std::string_view name) {
    return fmt::format("'{}'", name == "\t" ? "\\t" : name.substr(0, shown_name_size));
}

/// `"name" "town"`, or a single `"name"` above `"1" `, as R's write.table starts a file. No other
/// separator allows that.
bool starts_like_r_table(std::string_view text) {
    const std::size_t end = text.find_first_of("\"\r\n", 1);
    if (!text.starts_with('"') || end == std::string_view::npos)
        return false;
    text.remove_prefix(end);
    return text.starts_with(R"(" ")") || text.starts_with("\"\n\"1\" ") ||
           text.starts_with("\"\r\n\"1\" ");
}

/// Finds a layout step by step. Each step can set its fault.
class layout_finder {
  public:
    layout_finder(std::string_view text, more_input more, const csv_options& options)
        : text_(text.substr(0, csv_sample_size_max)),
          is_whole_(more == more_input::none && text.size() <= csv_sample_size_max),
          can_grow_(more != more_input::none && text.size() <= csv_sample_size_max),
          is_hurried_(more == more_input::abandoned),
          options_(options),
          layout_{.separator = options.separator} {}

    std::variant<csv_layout, missing_lines> find() {
        skip_known_lines();
        layout_.is_r_table = !layout_.separator && options_.quoting != csv_quoting::off &&
                             starts_like_r_table(rest());
        if (layout_.is_r_table)
            layout_.separator = ' ';
        const std::vector<csv_sample> samples = take_samples();
        if (samples.empty())
            return missing_;
        if (row_count() > 1)
            layout_.fault = check_csv_format(rest());
        const csv_sample sample = choose_sample(samples);
        layout_.separator = sample.separator;
        if (sample.rows.empty())
            check_missing_header();
        if (layout_.fault || sample.rows.empty())
            return std::move(layout_);
        const auto table =
            std::span(sample.rows).subspan(is_header_known() ? 0 : find_header(sample));
        const bool may_be_notes = !is_header_known() && looks_like_notes(table);
        if (may_be_notes && lacks_lines_after_notes())
            return missing_;
        check_quoting(table);
        if (!is_header_known())
            check_header(sample, table);
        if (may_be_notes)
            check_for_later_table(table.front());
        if (options_.lacks_header)
            number_columns(table.front());
        else
            read_header(table, table.size() < sample.rows.size());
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
        return take_sample(rest(), is_whole_, {separator, options_.quoting, layout_.is_r_table},
                           layout_.first_line, row_count());
    }
    std::size_t row_count() const {
        return layout_.separator && is_header_known() ? 1 : sample_row_count;
    }

    /// Notes how many lines are missing. The last row may be complete but for the LF after its CR.
    bool lacks_rows(const csv_sample& sample, std::size_t count) {
        if (sample.rows.size() >= count)
            return false;
        missing_.count = count - sample.rows.size() - 1;
        return true;
    }

    /// One for each possible separator; none if more text is needed.
    std::vector<csv_sample> take_samples() {
        std::vector<csv_sample> result;
        for (const char each : layout_.separator ? std::string(1, *layout_.separator)
                                                 : std::string(usual_separators)) {
            result.push_back(sample_with(each));
            if (can_grow_ && lacks_rows(result.back(), is_hurried_ ? 1 : row_count()))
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

    /// Databases and awk write tab-separated text without quoting, and spreadsheets with it.
    void check_quoting(std::span<const sample_row> table) {
        if (layout_.separator != '\t' || options_.quoting != csv_quoting::detected)
            return;
        const auto is_doubtful = [&](const sample_row& row) {
            return !row.fault.empty() ||
                   joins_complete_rows(row.source, '\t', table.front().cells.size());
        };
        const auto shows_quoting = [&](const sample_row& row) {
            return !is_doubtful(row) && (row.next_line > row.line + 1 ||
                                         row.source.find(R"(""")") != std::string_view::npos ||
                                         (&row == table.data() && row.source.starts_with('"')));
        };
        layout_.may_lack_quoting = std::ranges::none_of(table, shows_quoting);
        const auto found = std::ranges::find_if(table, is_doubtful);
        if (layout_.may_lack_quoting && found != table.end())
            fail(fmt::format("line {}: {}", found->line,
                             found->fault.empty()
                                 ? joined_rows
                                 : "a cell starts with a quote, but is not a quoted cell"),
                 std::string(quoting_remedy));
        const auto quoted = std::ranges::find_if(table, [](const sample_row& row) {
            return row.source.starts_with('"') || row.source.find("\t\"") != std::string_view::npos;
        });
        const auto bare = std::ranges::find_if(table, has_bare_quote);
        if (layout_.may_lack_quoting && quoted != table.end() && bare != table.end())
            fail(fmt::format("line {}: a cell is in quotes, but line {} has a quote as an ordinary "
                             "character",
                             quoted->line, bare->line),
                 std::string(quoting_remedy));
    }

    void fail_between(const sample_row& header, const sample_row& rival) {
        fail(fmt::format("line {}: the header could be this line or line {}", header.line,
                         rival.line),
             fmt::format(
                 "if line {0} is a title, give --header-line {1}; if {2}, give --header-line {0}",
                 header.line, rival.line,
                 header.cells.size() == 1 ? "there is only one column" : "it is the header"));
    }

    /// Refuses a header that could as well be a title.
    void check_header(const csv_sample& sample, std::span<const sample_row> table) {
        const sample_row& header = table.front();
        const std::size_t index = sample.rows.size() - table.size();
        if (index > 0 && !options_.separator && may_be_column_of_lists(sample, index))
            return fail_between(sample.rows.front(), header);
        if (const sample_row* const rival = find_rival_header(table))
            return fail_between(header, *rival);
        // Only the first column, the index of pandas and R, commonly lacks its name.
        const auto named = std::span(header.cells).first(header.width());
        if (options_.columns.empty() && !options_.allows_ragged_rows &&
            std::ranges::count(named, "") > 0 && !named.front().empty() &&
            may_have_second_header(table))
            return fail_between(header, table[1]);
        const sample_row& full = sample.rows[find_first_full_row(sample)];
        if (full.line <= header.line || allows_wider_rows() || has_row_names(table))
            return;
        const auto is_name = [](const std::string& cell) { return !trimmed(cell).empty(); };
        if (std::ranges::count_if(header.cells, is_name) == 1 || !has_number(full))
            fail_between(header, full);
    }

    bool allows_wider_rows() const {
        return options_.allows_ragged_rows || !options_.columns.empty();
    }

    /// The first lines, as far as notes are searched for a table.
    csv_sample sample_lines() const {
        return take_sample(rest(), is_whole_, {std::nullopt, csv_quoting::off}, 1, notes_row_count);
    }
    bool lacks_lines_after_notes() {
        return can_grow_ && !is_hurried_ && lacks_rows(sample_lines(), notes_row_count);
    }

    /// Notes can fill the whole sample, and so also mislead the choice of the separator.
    void check_for_later_table(const sample_row& header) {
        const csv_sample lines = sample_lines();
        const std::size_t end =
            std::max(header.end, lines.rows.empty() ? 0 : lines.rows.back().end);
        const std::string_view text =
            rest().substr(0, end).substr(header.end - header.source.size());
        for (const char each : options_.separator ? std::string(1, *options_.separator)
                                                  : std::string(usual_separators)) {
            const csv_sample sample =
                take_sample(text, true, {each, options_.quoting}, header.line, notes_row_count);
            if (sample.rows.empty())
                continue;
            const sample_row* later =
                each == layout_.separator ? find_rival_header(sample.rows) : nullptr;
            if (later == nullptr && !(allows_wider_rows() && layout_.separator))
                later = find_wider_table(std::span(sample.rows).subspan(1), header.width());
            // If the wider rows start at once, there are no notes, and the header only lacks names.
            if (later != nullptr && later != &sample.rows[1])
                return fail_between(header, *later);
        }
    }

    void number_columns(const sample_row& first) {
        use_given_names();
        while (options_.columns.empty() && layout_.columns.size() < first.cells.size())
            layout_.columns.push_back({"", std::to_string(layout_.columns.size() + 1)});
    }

    void use_given_names() {
        for (const std::string& each : options_.columns)
            layout_.columns.push_back({each, each});
    }

    void read_header(std::span<const sample_row> table, bool has_title) {
        const sample_row& header = table.front();
        layout_.preamble_size += header.end;
        layout_.first_line = header.next_line;
        if (!header.fault.empty())
            return fail(fmt::format("line {}: {}", header.line, header.fault),
                        "if this line is not the header, give --header-line");
        if (has_title) {
            layout_.warnings.push_back(
                fmt::format("line {} is the header, and the lines above it are skipped as a title; "
                            "if that is wrong, give --header-line",
                            header.line));
        }
        use_given_names();
        if (options_.columns.empty()) {
            add_column_of_row_names(table);
            name_columns(header);
            check_surplus_cells(table.subspan(1), header.line);
            number_unnamed_columns(table.subspan(1));
            if (!options_.header_line)
                warn_of_doubtful_header(table);
        } else if (!options_.header_line) {
            layout_.warnings.push_back(fmt::format("--columns replaces the header in line {}; if "
                                                   "that line is a task, give --no-header",
                                                   header.line));
        }
    }

    /// Only spaces show that R wrote the file. Otherwise the missing name could be that of any
    /// column.
    void add_column_of_row_names(std::span<const sample_row> table) {
        if (layout_.separator == ' ' && !options_.allows_ragged_rows && has_row_names(table))
            layout_.columns.emplace_back();
    }

    void warn_of_doubtful_header(std::span<const sample_row> table) {
        const sample_row& header = table.front();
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
        } else if (may_have_second_header(table)) {
            layout_.warnings.push_back(describe_possible_header(table[1].line));
        }
    }

    void name_columns(const sample_row& header) {
        std::map<std::string_view, std::size_t> numbers;
        for (const std::string& cell : header.cells) {
            const std::string_view name = trimmed(cell);
            layout_.columns.push_back({std::string(name), std::string(name)});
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

    /// If most rows are longer than the header, any of the names may be the missing one. A few such
    /// rows are refused later, one by one.
    void check_surplus_cells(std::span<const sample_row> rows, std::uint64_t header_line) {
        const auto is_longer = [this](const sample_row& row) {
            return row.width() > layout_.columns.size();
        };
        if (!options_.allows_ragged_rows &&
            2 * static_cast<std::size_t>(std::ranges::count_if(rows, is_longer)) > rows.size())
            fail(fmt::format("line {}: the header has fewer cells than most rows", header_line),
                 "name all columns with --columns NAME,NAME,…, or give --ragged to number the last "
                 "ones; if this line is a title, give --header-line");
    }

    void number_unnamed_columns(std::span<const sample_row> rows) {
        std::set<std::string_view> names;
        for (const csv_column& each : layout_.columns)
            names.insert(each.name);
        for (std::size_t index = 0; index < layout_.columns.size(); ++index) {
            csv_column& column = layout_.columns[index];
            if (!column.name.empty())
                continue;
            column.key = std::to_string(index + 1);
            while (names.contains(column.key))
                column.key.insert(0, 1, '_');
            const auto has_value = [&](const sample_row& row) {
                return row.cells.size() == layout_.columns.size() && !row.cells[index].empty();
            };
            column.is_optional =
                options_.allows_ragged_rows || std::ranges::none_of(rows, has_value);
        }
    }

    std::string_view text_;
    bool is_whole_;
    bool can_grow_;
    bool is_hurried_;
    const csv_options& options_;
    csv_layout layout_;
    missing_lines missing_;
};

} // namespace

std::variant<csv_layout, missing_lines> find_layout(std::string_view text, more_input more,
                                                    const csv_options& options) {
    return layout_finder(text, more, options).find();
}

std::string describe_possible_header(std::uint64_t line) {
    return fmt::format("line {0} becomes a task, although it looks like a header; if it is one, "
                       "give --header-line {0}",
                       line);
}

} // namespace taskwire::tools
