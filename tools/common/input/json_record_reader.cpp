#include <common/input/json_record_reader.hpp>

#include <common/encoding/json_text.hpp>
#include <common/encoding/text.hpp>
#include <common/input/csv_layout.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <format>
#include <tuple>
#include <utility>

namespace taskwire::tools {

namespace {

constexpr std::size_t leading_null_count_max = 10'000;
constexpr std::size_t escape_size_max = 6; // an escape of six bytes can stand for one byte

bool is_one_of(char each, std::string_view set) {
    return set.contains(each);
}

/// Returns "" if `source` is one JSON value.
std::string check_json(std::string_view source) {
    // The parser takes NUL for the end, and skips a byte order mark.
    if (std::string fault = check_nul(source); !fault.empty())
        return fault;
    if (source.starts_with(utf8_mark))
        return "not JSON: it contains a byte order mark";
    if (nlohmann::json::accept(source))
        return {};
    if (!is_utf8(source))
        return std::format("the record is not UTF-8; {}", encoding_remedy);
    try {
        const auto keeps_nothing = [](auto&&...) { return false; };
        std::ignore = nlohmann::json::parse(source, keeps_nothing);
    } catch (const nlohmann::json::exception& fault) {
        return explain_json_error(fault);
    }
    return "not JSON";
}

/// Removes the first line of `text`, and returns it without white space around it.
std::string_view take_json_line(std::string_view& text) {
    const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(line.size());
    text.remove_prefix(std::min<std::size_t>(text.starts_with("\r\n") ? 2 : 1, text.size()));
    return trimmed(line);
}

/// True if each line starts an object, and those objects are not the elements of a list.
bool looks_like_json_lines(std::string_view text) {
    if (!take_json_line(text).starts_with('{'))
        return false;
    while (!text.empty()) {
        const std::string_view line = take_json_line(text);
        if (!line.empty() && (!line.starts_with('{') || line.ends_with("},")))
            return false;
    }
    return true;
}

input_fault describe_open_array(std::uint64_t line) {
    return {std::format("line {}: the array that starts here is not closed", line),
            "check whether the input is complete"};
}

input_fault describe_nulls(std::uint64_t line) {
    return {std::format("line {}: the input has null instead of records", line),
            "check the command that wrote it, or select the records with --records-at; to publish "
            "null, give --lines"};
}

} // namespace

void json_record_reader::read(std::string_view chunk, more_input more, record_batch& out) {
    bodies_.clear();
    dropped_ += lines_.size();
    lines_.clear();
    for (const char next : chunk) {
        if (++byte_count_ <= 2 && next == '\0') { // JSON starts with an ASCII character
            out.fault = describe_nul();
            break;
        }
        if (is_in_record_ && ends_before(next))
            end_record(out);
        is_in_record_ ? take(next, out) : take_between_records(next, out);
        if (out.fault)
            break;
        line_ += next == '\r' || (next == '\n' && previous_ != '\r') ? 1 : 0;
        previous_ = next;
    }
    if (is_too_large())
        add_piece(false, out);
    if (more == more_input::none && !out.fault)
        finish(out);
    if (more == more_input::abandoned)
        add_leading_nulls(out);
    std::size_t end = lines_.size(); // lines_ is complete, so views into it stay valid
    for (auto each = out.records.rbegin(); each != out.records.rend(); ++each) {
        const auto start = static_cast<std::size_t>(each->at - dropped_);
        each->framed = std::string_view(lines_).substr(start, std::exchange(end, start) - start);
    }
}

/// Commas between records are optional, except where end_held_record() needs them.
void json_record_reader::take_between_records(char next, record_batch& out) {
    if (is_held_ && !is_json_space(next))
        end_held_record(next, out);
    if (out.fault)
        return;
    const bool is_in_bom = next == utf8_mark[bom_size_];
    bom_size_ = is_in_bom ? (bom_size_ + 1) % utf8_mark.size() : 0;
    const bool is_filler = is_in_bom || is_json_space(next) || next == ',';
    if (is_filler && (array_line_ != 0 || !finder_.is_in_document()))
        return;
    if (array_line_ == 0 && has_path_) {
        array_line_ = finder_.take(next, line_, out.fault) ? line_ : 0;
    } else if (next == '[' && array_line_ == 0) {
        array_line_ = line_;
        if (++array_count_ == 2) {
            out.warnings.push_back(std::format(
                "line {} starts another array; each element of each array is a task", line_));
        }
    } else if (next == ']' && array_line_ != 0) {
        array_line_ = 0;
    } else {
        is_in_record_ = true;
        first_line_ = line_;
        take(next, out);
    }
}

/// True if the current record ends before `next`. This applies to scalar values and broken records;
/// take() ends intact objects and arrays at their closing bracket.
bool json_record_reader::ends_before(char next) const {
    const bool is_line_end = next == '\n' || next == '\r';
    if (is_in_string_)
        return is_line_end && line_ == first_line_;
    if (depth_ == 0)
        return is_line_end || (array_line_ != 0 && is_one_of(next, ",]"));
    // A line of JSON Lines was cut short, and the next one starts.
    return array_line_ == 0 && next == '{' && is_one_of(previous_, "\r\n") &&
           !is_one_of(last_token_, "[,:");
}

void json_record_reader::take(char next, record_batch& out) {
    const bool is_token = is_in_string_ || !is_json_space(next);
    // Indentation must not fill the memory, but one space is needed to tell `1 2` from `12`.
    if (is_token || source_.size() <= size_max_ || !is_json_space(source_.back()))
        source_ += next;
    if (is_token) {
        compact_ += next;
        last_token_ = next;
        last_line_ = line_;
    }
    if (is_in_string_) {
        // A line end also closes a broken string, so that later brackets still end the record.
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

/// A string gets a higher limit, because its body is its text, which is shorter without escapes.
bool json_record_reader::is_too_large() const {
    return has_pieces_ ||
           compact_.size() / (compact_.starts_with('"') ? escape_size_max : 1) > size_max_;
}

void json_record_reader::end_record(record_batch& out, bool is_cut_short) {
    const bool is_unclosed =
        std::exchange(depth_, 0) > 0 && array_line_ == 0 && last_line_ > first_line_;
    is_in_record_ = is_in_string_ = is_escaped_ = false;
    if (is_unclosed && !is_too_large() && looks_like_json_lines(source_))
        return split_lines(out);
    if (is_unclosed)
        out.warnings.push_back(std::format(
            "lines {} to {} are read as one record, which is not closed", first_line_, last_line_));
    if (is_too_large())
        return add_piece(true, out);
    std::string fault = is_cut_short ? "the input ends within this record" : check_json(source_);
    is_held_ = array_line_ != 0 && fault.empty() && (has_path_ || !compact_.starts_with('{'));
    if (is_held_)
        return;
    if (number_ > 0 || array_line_ != 0 || compact_ != "null" || !fault.empty())
        add_value(std::move(fault), out);
    else
        null_lines_.push_back(first_line_);
    if (null_lines_.size() == leading_null_count_max)
        out.fault = describe_nulls(null_lines_.front());
    source_.clear();
    compact_.clear();
}

/// Emits the held array element once `next`, the byte after it, is known. If a document is
/// truncated inside its array, the next document looks like an element, and a number may have lost
/// digits. Only a missing comma reveals the truncation. Without a path, only an array can be the
/// next document.
void json_record_reader::end_held_record(char next, record_batch& out) {
    const bool is_cut =
        !is_one_of(next, ",]") && (has_path_ || compact_.starts_with('[') || next == '[');
    add_value(is_cut ? "no comma or bracket follows this value, so it may be cut short, or be the "
                       "next document"
                     : "",
              out);
    if (is_cut)
        out.fault = describe_open_array(array_line_);
    is_held_ = false;
    source_.clear();
    compact_.clear();
}

/// Reads each line of a broken record as a record of its own. In JSON Lines, a line that is
/// truncated after a comma, a colon or a bracket seems to continue, and swallows the next lines.
void json_record_reader::split_lines(record_batch& out) {
    const std::string text = std::exchange(source_, {});
    compact_.clear();
    const std::uint64_t current_line = std::exchange(line_, first_line_);
    for (std::string_view rest = text; !rest.empty(); ++line_) {
        first_line_ = line_;
        for (const char next : take_json_line(rest))
            if (!source_.empty() || !is_json_space(next))
                take(next, out);
        if (!source_.empty())
            end_record(out);
    }
    line_ = current_line;
}

record& json_record_reader::add_record(std::uint64_t line, record_batch& out) {
    if (!has_pieces_) {
        ++number_;
        number_in_line_ = std::exchange(previous_line_, line) == line ? number_in_line_ + 1 : 1;
    }
    may_wrap_array_ = false;
    return out.records.emplace_back(record{.at = dropped_ + lines_.size(),
                                           .number = number_,
                                           .line = line,
                                           .number_in_line = number_in_line_});
}

/// True if the record's `framed` text needs wrapper_ around it to be read again as the same task.
/// Unwrapped, the record would not be at the path, an array would be split, and null refused.
bool json_record_reader::needs_wrapper() const {
    return has_path_ || compact_.starts_with('[') || compact_ == "null";
}

void json_record_reader::add_value(std::string fault, record_batch& out) {
    add_leading_nulls(out);
    record& added = add_record(first_line_, out);
    added.fault = std::move(fault);
    const std::string& text = added.fault.empty() ? compact_ : source_;
    if (needs_wrapper())
        lines_.append(wrapper_.before).append(text).append(wrapper_.after);
    else
        lines_ += text;
    lines_ += '\n';
    may_wrap_array_ =
        added.fault.empty() && number_ == 1 && array_line_ == 0 && compact_.contains("\":[{");
    if (added.fault.empty()) {
        added.body = bodies_.emplace_back(compact_.starts_with('"')
                                              ? nlohmann::json::parse(compact_).get<std::string>()
                                              : compact_);
    }
}

void json_record_reader::add_piece(bool ends, record_batch& out) {
    add_leading_nulls(out);
    record& added = add_record(first_line_, out);
    added.too_large = true;
    added.begins = !std::exchange(has_pieces_, !ends);
    added.ends = ends;
    may_wrap_array_ = number_ == 1 && array_line_ == 0;
    if (added.begins)
        are_pieces_wrapped_ = needs_wrapper();
    if (added.begins && are_pieces_wrapped_)
        lines_ += wrapper_.before;
    lines_ += source_;
    if (ends)
        lines_.append(are_pieces_wrapped_ ? wrapper_.after : "").append("\n");
    source_.clear();
    compact_.clear();
}

void json_record_reader::add_leading_nulls(record_batch& out) {
    for (const std::uint64_t line : null_lines_) {
        add_record(line, out).body = "null";
        lines_ += "[null]\n";
    }
    null_lines_.clear();
}

void json_record_reader::finish(record_batch& out) {
    if (is_in_record_)
        end_record(out, array_line_ != 0); // in an open array, a number may be truncated
    if (is_held_)
        end_held_record('\0', out);
    if (array_line_ != 0) {
        out.fault = describe_open_array(array_line_);
    } else if (finder_.is_in_document()) {
        out.fault = {std::format("line {}: the document that starts here is not closed",
                                 finder_.document_line()),
                     "check whether the input is complete"};
    } else if (!null_lines_.empty()) {
        out.fault = describe_nulls(null_lines_.front());
    }
    if (may_wrap_array_) {
        out.warnings.emplace_back(
            "the input is one object, so it is one task; for a task per element "
            "of an array in it, give --records-at .NAME");
    }
}

} // namespace taskwire::tools
