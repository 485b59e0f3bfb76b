#include <commands/producer/input_options.hpp>

#include <commands/producer/delimiter.hpp>
#include <common/cli/takes.hpp>
#include <common/cli/usage_error.hpp>
#include <common/encoding/text.hpp>
#include <common/input/csv_scanner.hpp>
#include <common/units/size.hpp>

#include <algorithm>
#include <expected>
#include <format>

namespace taskwire::tools::producer {

namespace {

constexpr std::uint64_t body_size_max_default = std::uint64_t{128} << 20U;

std::expected<char, std::string> parse_separator(const std::string& text) {
    const bool is_tab = text == "tab" || text == "\\t";
    if (!is_tab && (text.size() != 1 || text.find_first_of("\"\r\n") == 0))
        return std::unexpected(
            std::format("'{}' is not one ASCII character such as ';', nor tab", text));
    return is_tab ? '\t' : text.front();
}

/// Parses the value of --columns as one CSV row, so a name can be quoted.
std::expected<std::vector<std::string>, std::string> parse_columns(const std::string& text) {
    csv_scanner scanner({','}, 1);
    const csv_row* const row = scanner.scan(text, true);
    if (row == nullptr || !row->fault.empty() || row->size < text.size() || !is_utf8(text))
        return std::unexpected(
            std::format("'{}' is not a list of names such as id,path,size", text));
    std::vector<std::string> names;
    for (const std::string& cell : row->cells) {
        const std::string_view name = trimmed(cell);
        if (name.empty() || std::ranges::count(names, name) > 0)
            return std::unexpected(
                std::format("name {} is empty, or is given twice", names.size() + 1));
        names.emplace_back(name);
    }
    return names;
}

/// As in browsers, latin1 means its superset windows-1252.
std::expected<text_encoding, std::string> parse_encoding(std::string text) {
    std::erase(text, '-');
    for (char& each : text)
        each = each >= 'A' && each <= 'Z' ? static_cast<char>(each - 'A' + 'a') : each;
    if (text == "utf8")
        return text_encoding::utf8;
    if (text == "utf16" || text == "utf16le")
        return text_encoding::utf16_little_endian;
    if (text == "utf16be")
        return text_encoding::utf16_big_endian;
    if (text == "windows1252" || text == "cp1252" || text == "latin1" || text == "iso88591")
        return text_encoding::windows_1252;
    return std::unexpected(
        "must be utf-8, utf-16le, utf-16be or windows-1252; for any other, use iconv -f "
        "NAME -t UTF-8");
}

void check_csv_options(const command_line& line, const input_options& options) {
    for (const char* each :
         {"--separator", "--header-line", "--no-header", "--columns", "--ragged", "--quoting"})
        if (options.format != input_format::csv && line.typed.contains(each))
            throw usage_error(std::format("{} needs --csv", each));
    if (!options.is_structured() && line.typed.contains("--encoding"))
        throw usage_error("--encoding needs --csv or --records; lines are published byte for byte");
    if (options.csv.lacks_header && options.csv.header_line)
        throw usage_error("give either --header-line or --no-header");
}

} // namespace

option_group framing_options(input_options& out, raw_input& raw) {
    record_options& records = out.records;
    records.size_max = body_size_max_default;
    return {
        "Input",
        {{"-l,--lines", takes::nothing(raw.lines),
          "Publish each line of stdin as a task (the default)"},
         {"-0,--null", takes::nothing(raw.null), "Split stdin at NUL bytes instead of newlines"},
         {"-d,--delimiter", takes::text("STRING", raw.delimiter), "Split stdin at STRING",
          "STRING can have the escapes of xargs, such as '\\t' or '\\0'."},
         {"-w,--whole", takes::nothing(raw.whole), "Publish all of stdin as one task"},
         {"--jsonl", takes::nothing(raw.jsonl),
          "Read each task and its properties from a JSON line",
          "An object has body or body_base64, and any of id, headers, priority, routing_key, "
          "delay, at, ttl, type, correlation_id, reply_to, content_type and app_id. These fields "
          "override the options."},
         {"-f,--file", takes::texts("FILE...", raw.files),
          "Publish the content of each file as a task",
          "The header `filename` has the name of the file."},
         {"--keep-empty", takes::nothing(records.keep_empty),
          "Publish empty lines instead of skipping them"},
         {"--max-size",
          takes::parsed("SIZE", records.size_max, parse_size, spell_size(records.size_max)),
          "Refuse tasks that are larger than SIZE"}}};
}

option_group record_format_options(input_options& out, raw_input& raw) {
    csv_options& csv = out.csv;
    return {"CSV and JSON records",
            {{"--csv", takes::nothing(raw.csv), "Publish each row of a CSV file as a JSON object",
              "The header row has the keys, and all values are strings. The separator and a title "
              "above the header are detected."},
             {"--records", takes::nothing(raw.records),
              "Publish each record of a JSON array or of JSON Lines",
              "The body is the record as compact JSON. If it is a string, the body is its text."},
             {"--records-at", takes::parsed("PATH", out.records_at, parse_json_path),
              "Like --records, for the array at PATH in a document",
              "PATH is like .data.items or .pages[0].rows."},
             {"--separator", takes::parsed("STRING", csv.separator, parse_separator, {}, {"tab"}),
              "The character between cells, or tab"},
             {"--header-line", takes::number(csv.header_line),
              "The header is in line N; skip all before it"},
             {"--no-header", takes::nothing(csv.lacks_header), "The first row is a task, too",
              "The keys are those of --columns, or else 1, 2, 3 and so on."},
             {"--columns", takes::parsed("NAMES", csv.columns, parse_columns),
              "Use these keys instead of those in the header", "NAMES is like id,path,size."},
             {"--ragged", takes::nothing(csv.allows_ragged_rows),
              "Accept rows that are shorter or longer than the header",
              "Missing cells are empty. A surplus value has the number of its column "
              "as key."},
             {"--quoting",
              takes::one_of("HOW", csv.quoting,
                            {{"auto", csv_quoting::detected},
                             {"on", csv_quoting::on},
                             {"off", csv_quoting::off}}),
              "Whether quotes enclose cells",
              "HOW is auto, on or off. With off, a quote is an ordinary character. auto is like "
              "on, but allows spaces around a quoted cell, and reports doubtful quotes."},
             {"--encoding",
              takes::parsed("CHARSET", out.encoding, parse_encoding, "utf-8",
                            {"utf-8", "utf-16le", "utf-16be", "windows-1252"}),
              "Encoding of --csv or --records",
              "CHARSET is utf-8, utf-16le (or utf-16), utf-16be or windows-1252. A byte order mark "
              "overrides it."}}};
}

void complete_input(const command_line& line, const raw_input& raw, input_options& out) {
    const bool delimited = line.given.contains("--delimiter");
    if (int{raw.lines} + int{raw.null} + int{raw.whole} + int{delimited} > 1)
        throw usage_error("give only one of --lines, --null, --delimiter and --whole");
    if (raw.jsonl && (raw.null || raw.whole || delimited))
        throw usage_error(
            "--jsonl reads lines, so it cannot be combined with --null, --delimiter or --whole");
    const bool has_other_format =
        raw.csv || raw.jsonl || raw.lines || raw.null || raw.whole || delimited;
    // --records-at from the config file is ignored if another input format is chosen.
    const bool has_records =
        raw.records || (has_other_format ? line.typed : line.given).contains("--records-at");
    if (int{raw.csv} + int{has_records} + int{raw.jsonl} > 1)
        throw usage_error(std::format("give only one of --csv, {} and --jsonl",
                                      has_records && !raw.records ? "--records-at" : "--records"));
    using enum input_format;
    out.format = raw.csv ? csv : has_records ? json_records : raw.jsonl ? jsonl : plain;
    if (out.is_structured() && (raw.lines || raw.null || raw.whole || delimited)) {
        throw usage_error(
            std::format("{} cannot be combined with --lines, --null, --delimiter or --whole{}",
                        option_of(out), raw.csv && delimited ? "; did you mean --separator?" : ""));
    }
    check_csv_options(line, out);
    out.suggests_format = !raw.lines;
    out.records.skip_blank = raw.jsonl;
    if (raw.null)
        out.records.cut = framing::null;
    if (raw.whole)
        out.records.cut = framing::whole;
    if (delimited) {
        out.records.cut = framing::delimiter;
        out.records.delimiter = unescape_delimiter(raw.delimiter);
    }
}

const char* option_of(const input_options& input) {
    switch (input.format) {
    case input_format::jsonl:
        return "--jsonl";
    case input_format::csv:
        return "--csv";
    case input_format::json_records:
        return input.records_at ? "--records-at" : "--records";
    case input_format::plain:
        break;
    }
    return "--lines";
}

} // namespace taskwire::tools::producer
