#include <common/input/records.hpp>

#include <common/encoding/text.hpp>

#include <algorithm>
#include <format>
#include <utility>

namespace taskwire::tools {

namespace {

std::string delimiter_of(const record_options& options) {
    switch (options.cut) {
    case framing::lines:
        return "\n";
    case framing::null:
        return std::string(1, '\0');
    case framing::delimiter:
        return options.delimiter;
    case framing::whole:
        break;
    }
    return {};
}

} // namespace

record_splitter::record_splitter(record_options options) : options_(std::move(options)) {
    options_.delimiter = delimiter_of(options_);
}

void record_splitter::feed(std::string_view chunk) {
    // The cost stays linear if the rest moves only when it is the smaller part.
    if (begin_ >= buffer_.size() - begin_) {
        buffer_.erase(0, begin_);
        scanned_ -= begin_;
        dropped_ += begin_;
        begin_ = 0;
    }
    buffer_.append(chunk);
}

std::optional<record> record_splitter::next() {
    while (true) {
        const std::size_t at = options_.cut == framing::whole
                                   ? std::string::npos
                                   : buffer_.find(options_.delimiter, scanned_);
        if (at == std::string::npos)
            break;
        if (auto found = take(at - begin_, options_.delimiter.size()))
            return found;
    }
    if (finished_)
        return take_last();
    // The delimiter may have begun in the last bytes.
    const std::size_t tail = options_.delimiter.empty() ? 0 : options_.delimiter.size() - 1;
    scanned_ = std::max(begin_, buffer_.size() - std::min(tail, buffer_.size()));
    const std::size_t searched = scanned_ - begin_;
    // A record that is too large must not take memory.
    if (is_cut_ ? searched > 0 : is_hopeless(searched))
        return take_piece(searched, false);
    return std::nullopt;
}

/// Takes the record of `size` bytes at begin_; nothing if it is an empty one to be skipped.
std::optional<record> record_splitter::take(std::size_t size, std::size_t delimiter_size) {
    if (is_cut_)
        return take_piece(size + delimiter_size, true);
    std::string_view body(buffer_.data() + begin_, size);
    if (line_ == 0 && options_.cut == framing::lines && body.starts_with(utf8_mark)) {
        begin_ += utf8_mark.size();
        body.remove_prefix(utf8_mark.size());
    }
    const std::size_t framed_size = body.size() + delimiter_size;
    if (options_.cut == framing::lines && delimiter_size > 0 && body.ends_with('\r'))
        body.remove_suffix(1);
    if (body.size() > options_.size_max)
        return take_piece(framed_size, true);
    const std::size_t begin = std::exchange(begin_, begin_ + framed_size);
    scanned_ = begin_;
    ++line_;
    if (options_.skip_blank && body.find_first_not_of(" \t\r") == std::string_view::npos)
        return std::nullopt;
    if (body.empty() && !options_.keep_empty && options_.cut != framing::whole)
        return std::nullopt;
    return record{.body = body,
                  .framed = {buffer_.data() + begin, framed_size},
                  .at = dropped_ + begin,
                  .number = ++number_,
                  .line = line_};
}

/// An empty rest after the last delimiter is not a record. With framing::whole an empty input is.
std::optional<record> record_splitter::take_last() {
    if (std::exchange(ended_, true))
        return std::nullopt;
    if (buffered() == 0 && options_.cut != framing::whole && !is_cut_)
        return std::nullopt;
    return take(buffered(), 0);
}

/// Takes the next `size` bytes of a record that is too large.
record record_splitter::take_piece(std::size_t size, bool ends) {
    const bool begins = !std::exchange(is_cut_, !ends);
    if (begins) {
        ++number_;
        ++line_;
    }
    const std::size_t begin = std::exchange(begin_, begin_ + size);
    scanned_ = begin_;
    return record{.framed = std::string_view(buffer_).substr(begin, size),
                  .at = dropped_ + begin,
                  .number = number_,
                  .line = line_,
                  .too_large = true,
                  .begins = begins,
                  .ends = ends};
}

/// True if a record that begins with `held` bytes is too large wherever it may end.
bool record_splitter::is_hopeless(std::uint64_t held) const {
    std::uint64_t strippable = 0;
    if (options_.cut == framing::lines)
        strippable = 1 + (line_ == 0 ? utf8_mark.size() : 0); // a \r
    return held > strippable && held - strippable > options_.size_max;
}

std::optional<input_fault> record_splitter::check_text() const {
    if (options_.cut != framing::lines || line_ > 0)
        return std::nullopt;
    const auto remedy = [](std::string_view converter) {
        return std::format(R"({} < FILE | taskwire producer …; for binary data use -w or -d '\n')",
                           converter);
    };
    if (has_utf16_mark(buffer_))
        return input_fault{"stdin is UTF-16 text", remedy("iconv -f UTF-16 -t UTF-8")};
    // The first line includes the byte after its newline, which in UTF-16LE is the newline's NUL.
    const std::size_t line_end = std::min(buffer_.find('\n', scanned_), buffer_.size());
    if (buffer_.find('\0', scanned_) <= line_end + 1)
        return describe_nul();
    const bool is_one_line = finished_ && !buffer_.contains('\n');
    if (const std::size_t at = is_one_line ? buffer_.find('\r') : std::string::npos;
        at != std::string::npos && at + 1 < buffer_.size())
        return input_fault{"the lines of stdin end in CR alone", remedy(R"(tr '\r' '\n')")};
    return std::nullopt;
}

std::string_view line_warning(std::string_view line) {
    if (line.contains('\r'))
        return R"(contains a carriage return; use -d '\r' if tasks end in CR, or -d '\n' if the )"
               R"(byte is intended)";
    return {};
}

std::string add_frame(const std::string& body, const record_options& options) {
    return body + delimiter_of(options);
}

bool survive_framing(const std::vector<std::string>& bodies, const record_options& options) {
    record_options unlimited = options;
    unlimited.size_max = std::numeric_limits<std::uint64_t>::max();
    record_splitter reader(unlimited);
    for (const std::string& body : bodies)
        reader.feed(add_frame(body, options));
    reader.finish();
    const bool same = std::all_of(bodies.begin(), bodies.end(), [&](const std::string& body) {
        const auto found = reader.next();
        return found && found->body == body;
    });
    return same && !reader.next();
}

} // namespace taskwire::tools
