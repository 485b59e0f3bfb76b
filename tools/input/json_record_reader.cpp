#include <input/json_record_reader.hpp>

#include <encoding/json_text.hpp>
#include <encoding/text.hpp>
#include <input/csv_layout.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <tuple>
#include <utility>

namespace taskwire::tools {

namespace {

bool is_one_of(char each, std::string_view set) {
    return set.find(each) != std::string_view::npos;
}

bool is_json_space(char each) {
    return each == ' ' || each == '\n' || each == '\r' || each == '\t';
}

/// Returns "" if `source` is one JSON value.
std::string check_json(std::string_view source) {
    // The parser takes NUL for the end, and skips a byte order mark.
    if (source.find('\0') != std::string_view::npos || source.starts_with(utf8_mark))
        return "not JSON: it contains a NUL byte or a byte order mark";
    if (nlohmann::json::accept(source))
        return {};
    if (!is_utf8(source))
        return fmt::format("the record is not UTF-8; {}", encoding_remedy);
    try {
        const auto keeps_nothing = [](auto&&...) { return false; };
        std::ignore = nlohmann::json::parse(source, keeps_nothing);
    } catch (const nlohmann::json::exception& why) {
        return explain_json_error(why);
    }
    return "not JSON";
}

} // namespace

void json_record_reader::read(std::string_view chunk, bool is_last, record_batch& out) {
    bodies_.clear();
    dropped_ += lines_.size();
    lines_.clear();
    for (const char next : chunk) {
        if (!source_.empty() && ends_before(next))
            end_record(out);
        source_.empty() ? take_between_records(next, out) : take(next, out);
        line_ += next == '\r' || (next == '\n' && previous_ != '\r') ? 1 : 0;
        previous_ = next;
    }
    if (source_.size() > record_size_max) {
        out.fault = {fmt::format("line {}: the record is larger than 512 MiB", first_line_),
                     "if it contains the records, select them with jq"};
    } else if (is_last) {
        finish(out);
    }
    std::size_t end = lines_.size(); // it does not move any more
    for (auto each = out.records.rbegin(); each != out.records.rend(); ++each) {
        const auto start = static_cast<std::size_t>(each->at - dropped_);
        each->framed = std::string_view(lines_).substr(start, std::exchange(end, start) - start);
    }
}

/// Commas between records are optional, because one too many or too few is not ambiguous.
void json_record_reader::take_between_records(char next, record_batch& out) {
    const bool is_mark = next == utf8_mark[mark_size_];
    mark_size_ = is_mark ? (mark_size_ + 1) % utf8_mark.size() : 0;
    if (is_mark || is_json_space(next) || next == ',')
        return;
    if (next == '[' && array_line_ == 0) {
        array_line_ = line_;
        if (++array_count_ == 2) {
            out.warnings.push_back(fmt::format(
                "line {} starts another array; each element of each array is a task", line_));
        }
    } else if (next == ']' && array_line_ != 0) {
        array_line_ = 0;
    } else {
        first_line_ = line_;
        take(next, out);
    }
}

/// Objects and arrays end with a bracket. These rules end all other values, and broken records.
bool json_record_reader::ends_before(char next) const {
    const bool is_line_end = next == '\n' || next == '\r';
    if (is_in_string_)
        return is_line_end && line_ == first_line_;
    if (depth_ == 0)
        return is_line_end || (array_line_ != 0 && is_one_of(next, ",]"));
    // A line of JSON Lines was cut short, and the next one starts.
    return array_line_ == 0 && next == '{' && is_one_of(previous_, "\r\n") &&
           !is_one_of(compact_.back(), "[,:");
}

void json_record_reader::take(char next, record_batch& out) {
    source_ += next;
    if (is_in_string_ || !is_json_space(next))
        compact_ += next;
    if (is_in_string_) {
        // No string goes on in the next line, so the record's brackets still show where it ends.
        is_in_string_ = (is_escaped_ || next != '"') && next != '\n' && next != '\r';
        is_escaped_ = !is_escaped_ && next == '\\';
    } else if (next == '"') {
        is_in_string_ = true;
    } else if (next == '{' || next == '[') {
        ++depth_;
    } else if ((next == '}' || next == ']') && depth_ > 0) {
        if (--depth_ == 0)
            end_record(out);
    }
}

void json_record_reader::end_record(record_batch& out, bool is_cut_short) {
    record& added = out.records.emplace_back(
        record{.at = dropped_ + lines_.size(),
               .number = ++number_,
               .line = first_line_,
               .fault = is_cut_short ? "the input ends within this record" : check_json(source_)});
    // Read again, an array without further brackets would be split into its elements.
    const bool is_array = compact_.starts_with('[');
    lines_.append(is_array ? "[" : "")
        .append(added.fault.empty() ? compact_ : source_)
        .append(is_array ? "]\n" : "\n");
    may_wrap_array_ =
        number_ == 1 && array_count_ == 0 && compact_.find("\":[{") != std::string::npos;
    if (added.fault.empty()) {
        added.body = bodies_.emplace_back(compact_.starts_with('"')
                                              ? nlohmann::json::parse(compact_).get<std::string>()
                                              : compact_);
    }
    source_.clear();
    compact_.clear();
    depth_ = 0;
    is_in_string_ = is_escaped_ = false;
}

void json_record_reader::finish(record_batch& out) {
    if (!source_.empty())
        end_record(out, array_line_ != 0); // a number may lack digits
    if (array_line_ != 0) {
        out.fault = {fmt::format("line {}: the array that starts here is not closed", array_line_),
                     "check whether the input is complete"};
    }
    if (may_wrap_array_) {
        out.warnings.emplace_back(
            "the input is one object, so it is one task; for a task per element "
            "of an array in it, pipe it through jq .NAME");
    }
}

} // namespace taskwire::tools
