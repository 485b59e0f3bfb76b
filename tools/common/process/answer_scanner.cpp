#include <common/process/answer_scanner.hpp>

#include <algorithm>
#include <charconv>

namespace taskwire::tools {

namespace {

constexpr std::string_view answer_blanks = " \t\r";
constexpr unsigned answer_status_max = 255;

std::string_view without_blanks(std::string_view text) {
    text.remove_prefix(std::min(text.find_first_not_of(answer_blanks), text.size()));
    return text.substr(0, text.find_last_not_of(answer_blanks) + 1);
}

child_answer parse_answer(std::string_view after_ticket) {
    const std::string_view text = without_blanks(after_ticket);
    const std::string_view word = text.substr(0, text.find_first_of(answer_blanks));
    unsigned status = 0;
    const auto [end, fault] = std::from_chars(word.data(), word.data() + word.size(), status);
    const bool is_status = after_ticket.find_first_of(answer_blanks) == 0 && fault == std::errc{} &&
                           end == word.data() + word.size() && status <= answer_status_max;
    if (!is_status)
        return {std::nullopt, std::string(text)};
    return {static_cast<int>(status), std::string(without_blanks(text.substr(word.size())))};
}

/// Returns the size of the longest suffix of `bytes` that is a prefix of `marker`.
std::size_t partial_match_size(std::string_view bytes, std::string_view marker) {
    std::size_t size = std::min(bytes.size(), marker.size());
    while (size > 0 && !bytes.ends_with(marker.substr(0, size)))
        --size;
    return size;
}

} // namespace

void answer_scanner::expect(std::string_view ticket) {
    marker_.assign("task-done ").append(ticket);
    held_.clear();
    stage_ = stage::searching;
}

answer_scanner::result answer_scanner::feed(std::string_view bytes) {
    if (stage_ == stage::idle)
        return {bytes};
    if (stage_ == stage::in_answer)
        return read_answer({}, bytes);
    if (!held_.empty()) {
        bytes = joined_.assign(held_).append(bytes);
        held_.clear();
    }
    if (const std::size_t offset = bytes.find(marker_); offset != std::string_view::npos) {
        stage_ = stage::in_answer;
        return read_answer(bytes.substr(0, offset), bytes.substr(offset + marker_.size()));
    }
    held_ = bytes.substr(bytes.size() - partial_match_size(bytes, marker_));
    return {bytes.substr(0, bytes.size() - held_.size())};
}

/// A NUL ends the answer just as a newline does, because a child that gets NUL-terminated requests
/// may terminate its answers the same way.
answer_scanner::result answer_scanner::read_answer(std::string_view output,
                                                   std::string_view bytes) {
    const std::size_t end = bytes.find_first_of(std::string_view("\n\0", 2));
    held_ += bytes.substr(0, std::min(end, answer_size_max - held_.size()));
    if (end == std::string_view::npos)
        return {output};
    stage_ = stage::idle;
    return {output, parse_answer(held_), bytes.substr(end + 1)};
}

answer_scanner::result answer_scanner::end() {
    if (stage_ == stage::in_answer)
        return read_answer({}, "\n");
    const bool has_output = stage_ == stage::searching;
    stage_ = stage::idle;
    return {has_output ? std::string_view(held_) : std::string_view()};
}

} // namespace taskwire::tools
