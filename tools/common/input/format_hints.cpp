#include <common/input/format_hints.hpp>

#include <common/encoding/text.hpp>
#include <common/input/csv_sample.hpp>

#include <format>

namespace taskwire::tools {

std::optional<input_fault> check_csv_format(std::string_view text) {
    if (text.starts_with("PK\3\4") || text.starts_with("\xd0\xcf\x11\xe0"))
        return input_fault{"stdin is a workbook or an archive, not CSV", "save the sheet as CSV"};
    if (text.starts_with("\x1f\x8b"))
        return input_fault{"stdin is compressed with gzip", "pipe it through zcat"};
    const std::size_t inner = text.find_first_not_of(" \t\r\n", 1);
    if ((text.starts_with('[') || text.starts_with('{')) && inner != std::string_view::npos &&
        (text[inner] == '{' || text[inner] == '"'))
        return input_fault{"stdin is JSON, not CSV", "use --records instead of --csv"};
    return std::nullopt;
}

std::string_view suggest_format(std::string_view first, std::string_view second) {
    const std::string_view inner = trimmed(first.substr(first.starts_with('[') ? 1 : 0));
    const bool has_elements = inner.starts_with('{') || inner.starts_with('"');
    // If every line is an array, the lines are probably meant as bodies, so do not warn.
    if (first.starts_with('[') && (inner.empty() || (has_elements && !second.starts_with('['))))
        return "stdin looks like a JSON array, but each line becomes a task; give --records for a "
               "task per element, or --lines to silence this warning";
    const std::string both = std::format("{}\n{}\n", first, second);
    for (const char separator : {',', ';', '\t'}) {
        const csv_sample sample = take_sample(both, true, {separator}, 1, 2);
        if (count_agreeing_rows(sample, true) == 2 && sample.rows.front().width() > 1 &&
            looks_like_header(sample.rows.front().cells))
            return "stdin looks like CSV with a header, but each line becomes a task; give --csv "
                   "for a task per row, or --lines to silence this warning";
    }
    return {};
}

} // namespace taskwire::tools
