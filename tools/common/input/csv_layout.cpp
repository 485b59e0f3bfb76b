#include <common/input/csv_layout.hpp>

#include <common/encoding/text.hpp>
#include <common/input/csv_sample.hpp>
#include <common/input/format_hints.hpp>

#include <algorithm>
#include <format>
#include <map>
#include <set>
#include <span>
#include <utility>

namespace taskwire::tools {

namespace {

constexpr std::size_t paused_title_row_count_max = 10;
constexpr std::size_t undivided_title_row_count_max = 3;
constexpr std::size_t shown_name_size = 40;
constexpr std::string_view header_remedy =
    "give --header-line N with the line number of the header";

std::string quoted_name(std::string_view name) {
    return std::format("'{}'", name == "\t" ? "\\t" : name.substr(0, shown_name_size));
}

/// True if the text starts like the output of R's write.table, which separates cells with spaces:
/// with `"name" "town"`, or with a single `"name"` above `"1" `. Neither start is valid CSV with
/// another separator.
bool starts_like_r_table(std::string_view text) {
    const std::size_t end = text.find_first_of("\"\r\n", 1);
    if (!text.starts_with('"') || end == std::string_view::npos)
        return false;
    text.remove_prefix(end);
    return text.starts_with(R"(" ")") || text.starts_with("\"\n\"1\" ") ||
           text.starts_with("\"\r\n\"1\" ");
}

/// True if there are only a few rows, each of one cell. Such rows may be a title, possibly followed
/// by the header.
bool may_be_title(std::span<const sample_row> rows) {
    const bool may_end_in_header =
        rows.back().source.find_first_of(usual_separators) != std::string_view::npos;
    return rows.size() <= undivided_title_row_count_max + (may_end_in_header ? 1 : 0) &&
           std::ranges::all_of(rows, [](const sample_row& row) { return row.cells.size() == 1; });
}

/// Finds a layout step by step. Each step can set the layout's fault.
class layout_finder {
  public:
    layout_finder(std::string_view text, std::uint64_t line, more_input more,
                  const csv_options& options)
        : text_(text.substr(0, csv_sample_size_max)),
          is_whole_(more == more_input::none && text.size() <= csv_sample_size_max),
          can_grow_(more != more_input::none && text.size() <= csv_sample_size_max),
          more_(more),
          options_(options),
          layout_{.separator = options.separator, .first_line = line} {}

    std::variant<csv_layout, missing_lines> find() {
        layout_.preamble_size = text_.starts_with(utf8_mark) ? utf8_mark.size() : 0;
        layout_.is_r_table = !layout_.separator && options_.quoting != csv_quoting::off &&
                             starts_like_r_table(rest());
        if (layout_.is_r_table)
            layout_.separator = ' ';
        std::vector<csv_sample> samples = take_samples();
        if (samples.empty())
            return missing_;
        if (row_count() > 1)
            layout_.fault = check_csv_format(rest());
        const csv_sample sample = choose_sample(std::move(samples));
        layout_.has_short_sample =
            more_ == more_input::paused && can_grow_ && sample.rows.size() < row_count();
        if (layout_.has_short_sample && !has_header_and_row(sample))
            return missing_;
        read_sample(sample);
        if (layout_.has_short_sample && layout_.fault) // more rows may resolve the fault
            return missing_;
        return std::move(layout_);
    }

  private:
    void read_sample(const csv_sample& sample) {
        layout_.separator = sample.separator;
        if (sample.rows.empty())
            check_missing_header();
        if (layout_.fault || sample.rows.empty())
            return;
        const auto table =
            std::span(sample.rows).subspan(is_header_known() ? 0 : find_header(sample));
        // In UTF-16LE, the NUL of a row's line end starts the next row.
        if (!check_nul(table.front().source).empty() ||
            (table.size() > 1 && table[1].source.starts_with('\0')))
            layout_.fault = describe_nul();
        check_quoting(table);
        if (!is_header_known())
            check_header(sample, table);
        if (options_.lacks_header)
            number_columns(table.front());
        else
            read_header(table, table.size() < sample.rows.size());
    }

    std::string_view rest() const { return text_.substr(layout_.preamble_size); }
    bool is_header_known() const { return options_.header_line || options_.lacks_header; }
    void fail(std::string problem, std::string remedy) {
        if (!layout_.fault)
            layout_.fault = {std::move(problem), std::move(remedy)};
    }

    csv_sample sample_with(std::optional<char> separator) const {
        return take_sample(rest(), is_whole_, {separator, options_.quoting, layout_.is_r_table},
                           layout_.first_line, row_count());
    }
    std::size_t row_count() const {
        return layout_.separator && is_header_known() ? 1 : sample_row_count;
    }

    bool has_header_and_row(const csv_sample& sample) const {
        if (is_header_known())
            return sample.rows.size() > (options_.lacks_header ? 0U : 1U);
        if (sample.rows.size() < 2 || std::ranges::all_of(sample.rows, is_comment_row))
            return false;
        if (options_.columns.size() != 1 && may_be_title(sample.rows))
            return false;
        // An empty row may end a title, unless the rows are double-spaced.
        if (sample.ends_in_empty_row && !sample.rows.back().follows_empty_row &&
            sample.rows.size() <= paused_title_row_count_max)
            return false;
        // The last row may be the header below a title.
        return find_first_full_row(sample) + 1 < sample.rows.size() ||
               has_number(sample.rows.back());
    }

    /// Returns a sample for each possible separator, or none if more text is needed.
    std::vector<csv_sample> take_samples() {
        const std::size_t needed = more_ == more_input::expected ? row_count() : 1;
        std::vector<csv_sample> result;
        for (const char each : layout_.separator ? std::string(1, *layout_.separator)
                                                 : std::string(usual_separators)) {
            result.push_back(sample_with(each));
            if (const std::size_t count = result.back().rows.size(); can_grow_ && count < needed) {
                missing_.count = needed - count - 1; // a row may lack only the LF after its CR
                return {};
            }
        }
        return result;
    }

    csv_sample choose_sample(std::vector<csv_sample> samples) {
        if (layout_.separator)
            return samples.front();
        // If some separator splits the first row like the rows below, that row is not a title.
        // Candidates that do not occur in the first row are then ordinary characters, and are
        // dropped.
        if (std::ranges::any_of(samples, fits_first_row))
            std::erase_if(samples, [](const csv_sample& each) {
                return each.rows.empty() || each.rows.front().cells.size() == 1;
            });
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
            const auto name = [](const csv_sample& candidate) {
                return quoted_name(std::string(1, candidate.separator.value_or(' ')));
            };
            fail(std::format("line {}: the separator could be {} or {}", best->rows.front().line,
                             name(*best), name(*rival)),
                 "choose one with --separator");
        }
        return *best;
    }

    /// Handles a sample without rows. Input that is simply empty is not an error.
    void check_missing_header() {
        if (!is_whole_)
            fail("there is no complete row in the first MiB",
                 "check for a quote that is not closed");
        else if (options_.header_line > 1)
            fail(std::format("there is no header at line {}", options_.header_line.value_or(1)),
                 "check --header-line");
    }

    /// Refuses tab-separated text if it is unclear whether quotes enclose cells or are ordinary
    /// characters. Spreadsheets quote cells in such text, but databases and awk do not.
    void check_quoting(std::span<const sample_row> table) {
        if (layout_.separator != '\t' || options_.quoting != csv_quoting::detected)
            return;
        const auto is_doubtful = [&](const sample_row& row) {
            return !row.fault.empty() ||
                   joins_complete_rows(row.source, '\t', table.front().cells.size());
        };
        const auto shows_quoting = [&](const sample_row& row) {
            return !is_doubtful(row) &&
                   (row.next_line > row.line + 1 || row.source.contains(R"(""")") ||
                    (&row == table.data() && row.source.starts_with('"')));
        };
        layout_.may_lack_quoting = std::ranges::none_of(table, shows_quoting);
        const auto found = std::ranges::find_if(table, is_doubtful);
        if (layout_.may_lack_quoting && found != table.end())
            fail(std::format("line {}: {}", found->line,
                             found->fault.empty()
                                 ? joined_rows
                                 : "a cell starts with a quote, but is not a quoted cell"),
                 std::string(quoting_remedy));
        const auto quoted = std::ranges::find_if(table, [](const sample_row& row) {
            return row.source.starts_with('"') || row.source.contains("\t\"");
        });
        const auto bare = std::ranges::find_if(table, has_bare_quote);
        if (layout_.may_lack_quoting && quoted != table.end() && bare != table.end())
            fail(std::format("line {}: a cell is in quotes, but line {} has a quote as an ordinary "
                             "character",
                             quoted->line, bare->line),
                 std::string(quoting_remedy));
    }

    /// Refuses a line that cannot be the header, and is not clearly a title either.
    void check_header(const csv_sample& sample, std::span<const sample_row> table) {
        const sample_row& header = table.front();
        const std::size_t index = sample.rows.size() - table.size();
        if (sample.rows.size() == sample_row_count &&
            std::ranges::all_of(sample.rows, is_comment_row))
            return fail(std::format("lines {} to {} look like comments", sample.rows.front().line,
                                    sample.rows.back().line),
                        std::string(header_remedy));
        if (index > 0 && !options_.separator && may_be_column_of_lists(sample, index))
            return fail_as_too_narrow(sample.rows.front(), nullptr);
        if (options_.allows_ragged_rows || !options_.columns.empty() || has_row_names(table))
            return;
        const sample_row* const wider = find_wider_header(table);
        const sample_row& full =
            wider != nullptr ? *wider : sample.rows[find_first_full_row(sample)];
        const bool lacks_cells = full.width() > header.cells.size() && !has_number(full);
        if (full.line > header.line && (index > 0 || has_one_value(header) || lacks_cells))
            fail_as_too_narrow(header, index == 0 ? wider : nullptr);
        else if ((table.size() > 2 || can_grow_) && starts_with_spread_title(table))
            fail(std::format("line {}: the header is unclear, because this line lacks names",
                             header.line),
                 std::format("if it is a title, give --header-line {}, or else --header-line {}",
                             table[1].line, header.line));
    }

    /// Reports that `row` has too few names to be the header. The remedy suggests a line number
    /// only if the real `header` is known; otherwise `header` is null.
    void fail_as_too_narrow(const sample_row& row, const sample_row* header) {
        std::string remedy(header_remedy);
        if (header != nullptr && !looks_like_header(row.cells))
            remedy = std::format("if it is a title, give --header-line {}", header->line);
        else if (row.cells.size() == 1)
            remedy += ", even if there is only one column";
        remedy += "; if names are missing, give --columns NAME,NAME,… or --ragged";
        fail(std::format("line {}: the header is unclear, because {}", row.line,
                         row.cells.size() > 1 && has_one_value(row)
                             ? "this line has only one name"
                             : "rows below are wider than this line"),
             std::move(remedy));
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
        layout_.header = header.cells;
        layout_.header_line = header.line;
        if (!header.fault.empty())
            return fail(std::format("line {}: {}", header.line, header.fault),
                        "if this line is not the header, give --header-line N");
        if (has_title) {
            layout_.warnings.push_back(
                std::format("line {} is the header, and the lines above it are skipped as a title; "
                            "if that is wrong, give --header-line N",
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
            layout_.warnings.push_back(std::format("--columns replaces the header in line {}; if "
                                                   "that line is a task, give --no-header",
                                                   header.line));
        }
        if (const std::string* const cell = options_.header_line ? nullptr : find_data_cell(table))
            fail(std::format("line {}: the header looks like data, because of its cell {}",
                             header.line, quoted_name(trimmed(*cell))),
                 std::format("if it is a task, give --no-header; if it is the header, give "
                             "--header-line {}; if it is a title, give the header's line",
                             header.line));
    }

    /// Adds an unnamed first column for R's row names, for which R writes no header cell. Only a
    /// space as separator shows that R wrote the file; in other files, any column could be the one
    /// that lacks a name.
    void add_column_of_row_names(std::span<const sample_row> table) {
        if (layout_.separator == ' ' && !options_.allows_ragged_rows && has_row_names(table))
            layout_.columns.emplace_back();
    }

    void warn_of_doubtful_header(std::span<const sample_row> table) {
        const sample_row& header = table.front();
        const auto warn = [&](std::string_view doubt) {
            layout_.warnings.push_back(std::format("line {0} is taken as the header, although it "
                                                   "{1}; --header-line {0} confirms the header",
                                                   header.line, doubt));
        };
        const auto is_wider = [&](const sample_row& row) {
            return row.width() > header.width() && row.width() <= header.cells.size();
        };
        const std::string_view first = trimmed(header.cells.front());
        // A lone `#` is a usual name for a column of row numbers.
        if (first.starts_with('#') && first != "#")
            warn("starts with '#'; if it is a comment, give --header-line N");
        else if (first.ends_with(':') || (header.width() == 1 && header.cells.size() > 1))
            warn("looks like a title; if it is one, give --header-line N");
        else if (std::ranges::any_of(table, is_wider))
            warn("has no name for the last column; if it is a title, give --header-line N");
        else if (const sample_row* const second = find_second_header(table))
            layout_.second_header_line = second->line;
    }

    void name_columns(const sample_row& header) {
        std::map<std::string_view, std::size_t> numbers;
        for (const std::string& cell : header.cells) {
            const std::string_view name = trimmed(cell);
            layout_.columns.push_back({std::string(name), std::string(name)});
            const auto [first, is_new] = numbers.emplace(name, layout_.columns.size());
            if (!is_utf8(name))
                fail(std::format("line {}: the header is not UTF-8", header.line),
                     std::string(encoding_remedy));
            if (!is_new && !name.empty()) {
                fail(std::format("line {}: columns {} and {} have the same name, {}", header.line,
                                 first->second, layout_.columns.size(), quoted_name(name)),
                     "if this line is a task, give --no-header; if it is the header, name all "
                     "columns with --columns NAME,NAME,…");
            }
        }
    }

    /// Refuses the header if most rows have more cells, because it is then unclear which column
    /// lacks a name. If only a few rows are too long, they are refused later, one by one.
    void check_surplus_cells(std::span<const sample_row> rows, std::uint64_t header_line) {
        const auto is_longer = [this](const sample_row& row) {
            return row.width() > layout_.columns.size();
        };
        if (!options_.allows_ragged_rows &&
            2 * static_cast<std::size_t>(std::ranges::count_if(rows, is_longer)) > rows.size())
            fail(std::format("line {}: the header has fewer cells than most rows", header_line),
                 "name all columns with --columns NAME,NAME,…, or give --ragged to number the last "
                 "ones; if this line is a title, give --header-line N");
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
    more_input more_;
    const csv_options& options_;
    csv_layout layout_;
    missing_lines missing_;
};

} // namespace

std::variant<csv_layout, missing_lines> find_layout(std::string_view text, std::uint64_t line,
                                                    more_input more, const csv_options& options) {
    return layout_finder(text, line, more, options).find();
}

} // namespace taskwire::tools
