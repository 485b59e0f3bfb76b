#pragma once

#include <broker/json_text.hpp>

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace taskwire::tools::producer {

constexpr bool is_json_space(char each) {
    return each == ' ' || each == '\t' || each == '\r' || each == '\n';
}

/// A reader for the JSON that most lines are. It gives the events of nlohmann::json::sax_parse(),
/// which takes as long for a line as the rest of its publish. It judges nothing: at a fault, a
/// fraction, a \u or deep nesting it gives up, and leaves the line to that library.
/// *Source*: RFC 8259.
template <class Events>
class common_json {
  public:
    /// At each event `at` is behind what has caused it.
    common_json(const char*& at, const char* end, Events& to) : at_(at), end_(end), to_(to) {}

    /// False if it gives up, or an event returns false.
    bool read() { return value(depth_max) && peek() == '\0' && at_ == end_; }

  private:
    static constexpr int depth_max = 16;
    static constexpr auto unknown_size = static_cast<std::size_t>(-1);

    std::string_view rest() const { return {at_, end_}; }

    /// Skips white space.
    char peek() {
        for (; at_ != end_; ++at_)
            if (!is_json_space(*at_))
                return *at_;
        return '\0';
    }
    bool take(char mark) {
        const bool is_there = peek() == mark;
        at_ += is_there ? 1 : 0;
        return is_there;
    }
    bool take(std::string_view word) {
        const bool is_there = rest().starts_with(word);
        at_ += is_there ? word.size() : 0;
        return is_there;
    }

    [[gnu::always_inline]] bool value(int depth_left) {
        if (take('"'))
            return string() && to_.string(text_);
        if (take('{'))
            return to_.start_object(unknown_size) && elements('}', depth_left) && to_.end_object();
        if (take('['))
            return to_.start_array(unknown_size) && elements(']', depth_left) && to_.end_array();
        if (take("null"))
            return to_.null();
        if (take("true"))
            return to_.boolean(true);
        if (take("false"))
            return to_.boolean(false);
        if (std::int64_t negative = 0; peek() == '-')
            return number(negative, at_ + 1) && to_.number_integer(negative);
        std::uint64_t positive = 0;
        return number(positive, at_) && to_.number_unsigned(positive);
    }

    bool elements(char closing, int depth_left) {
        if (take(closing))
            return true;
        do {
            if (closing == '}' && !(take('"') && string() && to_.key(text_) && take(':')))
                return false;
            if (depth_left == 0 || !value(depth_left - 1))
                return false;
        } while (take(','));
        return take(closing);
    }

    template <class Number>
    bool number(Number& out, const char* first_digit) {
        const auto [stop, fault] = std::from_chars(at_, end_, out);
        at_ = stop;
        return fault == std::errc{} && (*first_digit != '0' || stop == first_digit + 1);
    }

    /// Reads `text_`, from behind its first quote. One without escapes is not copied.
    [[gnu::always_inline]] bool string() {
        unescaped_.clear();
        for (const char* piece = at_;;) {
            at_ += plain_front(rest()).size();
            text_ = {piece, at_};
            if (take("\""))
                break;
            if (take("\\")) {
                if (!unescape())
                    return false;
                piece = at_;
            } else if (const auto size = at_ == end_ ? 0 : character_size(rest()); size > 1) {
                at_ += size;
            } else {
                return false;
            }
        }
        if (!unescaped_.empty())
            text_ = unescaped_ += text_;
        return true;
    }

    bool unescape() {
        constexpr std::string_view escapes = R"("\/bfnrt)";
        const std::size_t which = at_ == end_ ? std::string_view::npos : escapes.find(*at_++);
        if (which == std::string_view::npos)
            return false;
        unescaped_.append(text_).push_back("\"\\/\b\f\n\r\t"[which]);
        return true;
    }

    const char*& at_;
    const char* end_;
    Events& to_;
    std::string_view text_; // the last string
    std::string unescaped_;
};

} // namespace taskwire::tools::producer
