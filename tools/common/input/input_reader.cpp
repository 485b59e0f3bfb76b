#include <common/input/input_reader.hpp>

#include <common/encoding/text.hpp>
#include <common/input/format_hints.hpp>

#include <algorithm>
#include <format>
#include <utility>

namespace taskwire::tools {

namespace {

constexpr std::size_t suggesting_line_size_max = 4096;

text_encoding choose_encoding(std::string_view start, text_encoding declared) {
    if (start.starts_with(utf8_mark))
        return text_encoding::utf8;
    if (!has_utf16_mark(start))
        return declared;
    return start.starts_with('\xfe') ? text_encoding::utf16_big_endian
                                     : text_encoding::utf16_little_endian;
}

std::size_t held_size_max(const input_options& options) {
    constexpr std::uint64_t message_size_max = std::uint64_t{512} << 20U; // no broker allows more
    return static_cast<std::size_t>(std::min(options.records.size_max, message_size_max)) +
           options.size_margin;
}

} // namespace

input_reader::input_reader(const input_options& options)
    : options_(options),
      plain_(options.records),
      csv_(options.csv, options.records.keep_empty, held_size_max(options)),
      json_(options.records_at, held_size_max(options)) {}

const record_batch& input_reader::read(std::string_view chunk, more_input more) {
    const bool is_last = more == more_input::none;
    batch_.clear();
    if (options_.is_structured()) {
        read_structured(chunk, more);
        return batch_;
    }
    read_plain(chunk, is_last);
    if (options_.format == input_format::plain && options_.records.cut == framing::lines)
        warn_about_lines(is_last);
    return batch_;
}

void input_reader::read_plain(std::string_view chunk, bool is_last) {
    plain_.feed(chunk);
    if (is_last)
        plain_.finish();
    batch_.fault = plain_.check_text();
    if (batch_.fault) {
        // --rejects saves whole lines. A final NUL belongs to a line end, and starts no line.
        const std::string_view text = plain_.held();
        const bool has_last_line = is_last && !text.ends_with('\0');
        batch_.unparsed = has_last_line ? text : text.substr(0, text.rfind('\n') + 1);
        return;
    }
    while (auto found = plain_.next()) {
        if (options_.records.cut == framing::lines)
            found->fault = check_nul(found->body);
        batch_.records.push_back(*std::move(found));
    }
}

/// Warns about plain lines that look like CSV or JSON, or contain suspicious bytes. Each warning is
/// given only once. --jsonl needs no such warnings, because its parser reports suspicious bytes.
void input_reader::warn_about_lines(bool is_last) {
    const auto suggest = [this](std::string_view second) {
        const std::string_view text = suggest_format(first_line_, second);
        if (std::exchange(options_.suggests_format, false) && !text.empty())
            batch_.warnings.emplace_back(text);
    };
    for (const record& each : batch_.records) {
        if (each.number == 1)
            first_line_ = each.body.substr(0, suggesting_line_size_max);
        else if (each.number == 2)
            suggest(each.body.substr(0, suggesting_line_size_max));
        if (const std::string_view warning = has_warned_ ? "" : line_warning(each.body);
            !warning.empty()) {
            has_warned_ = true;
            batch_.warnings.push_back(std::format("line {} {}", each.line, warning));
        }
    }
    if (is_last)
        suggest({});
}

void input_reader::read_structured(std::string_view chunk, more_input more) {
    const bool is_last = more == more_input::none;
    if (!decoder_) {
        chunk = start_ += chunk;
        if (start_.size() < utf8_mark.size() && !is_last)
            return;
        decoder_.emplace(choose_encoding(chunk, options_.encoding));
    }
    const std::string_view text = decoder_->decode(chunk, is_last);
    if (options_.format == input_format::csv)
        csv_.read(text, more, batch_);
    else
        json_.read(text, more, batch_);
    for (record& each : batch_.records)
        if (each.fault.empty() && each.body.size() > options_.records.size_max)
            each.too_large = true;
}

} // namespace taskwire::tools
