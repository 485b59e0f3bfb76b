#include <common/input/json_object.hpp>

#include <common/cli/option_value.hpp>
#include <common/encoding/json_text.hpp>
#include <common/encoding/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdint>
#include <format>
#include <iterator>
#include <utility>

namespace taskwire::tools {

namespace {

constexpr std::size_t member_count_max = 64; // far more than a task has

/// Headers that fit a frame can be this much larger until their originals are restored: an array
/// element of 2 bytes is read as one of 9.
constexpr std::size_t header_growth_max = 5;

/// Tells how far nlohmann-json has read, which its events do not.
struct watched_iterator {
    using iterator_category = std::input_iterator_tag;
    using value_type = char;
    using difference_type = std::ptrdiff_t;
    using pointer = const char*;
    using reference = char;

    const char** at;

    char operator*() const { return **at; }
    watched_iterator& operator++() {
        ++*at;
        return *this;
    }
    bool operator==(const watched_iterator& other) const { return *at == *other.at; }
};

bool precedes_value(char each) {
    return std::string_view(": \t\r\n").contains(each);
}

/// A handler for the events of nlohmann::json::sax_parse(). Each returns false to stop it.
/// `frame_max` is empty if the object is not a task.
class object_splitter {
  public:
    object_splitter(std::string_view line, std::optional<std::size_t> frame_max, json_object& out)
        : line_(line), read_(line.data()), frame_max_(frame_max), out_(out) {
        out_.clear();
    }

    std::optional<line_fault> split() {
        // The parser would take it for the end, and never see the rest.
        if (const std::size_t at = line_.find('\0'); at != std::string_view::npos)
            return line_fault{at, "not JSON: a NUL byte; is the input UTF-16? It must be UTF-8"};
        const char* end = line_.data() + line_.size();
        nlohmann::json::sax_parse(watched_iterator{&read_}, watched_iterator{&end}, this);
        return std::move(fault_);
    }

    std::optional<line_fault> split_array() {
        is_array_ = true;
        mark_ = 1;
        start_element();
        std::optional<line_fault> fault = split();
        out_.members.pop_back(); // no element follows the last one
        return fault;
    }

    bool null() { return end_value(nullptr); }
    bool boolean(bool value) { return end_value(value); }
    /// It is negative, and pika 1.2 reads 64 bits without a sign.
    bool number_integer(std::int64_t value) {
        return std::in_range<std::int32_t>(value)
                   ? end_number(static_cast<std::int32_t>(value), true)
                   : end_number(value, true);
    }
    bool number_unsigned(std::uint64_t value) {
        return end_number(static_cast<std::int64_t>(value), std::in_range<std::int64_t>(value));
    }
    bool number_float(double value, const std::string& text) {
        return end_number(value, text.find_first_of(".eE") != std::string::npos);
    }
    bool string(std::string_view value) {
        if (depth_ == 1)
            out_.members.back().text = out_.keep(value);
        return end_value(value);
    }
    static bool binary(const nlohmann::json::binary_t& /*not in JSON*/) { return false; }

    bool start_object(std::size_t /*size*/) { return enter(true); }
    bool start_array(std::size_t /*size*/) {
        return depth_ > 0 || is_array_ ? enter(false)
                                       : refuse("a task must be an object, not an array");
    }
    bool end_object() { return leave(); }
    bool end_array() { return leave(); }

    bool key(std::string_view name) {
        if (depth_ == 1) {
            if (frame_max_ && out_.members.size() == member_count_max)
                return refuse(R"(too many fields; a task's data belong into "body")");
            while (line_[mark_] != '"')
                ++mark_;
            out_.members.push_back({.name = out_.keep(name), .at = mark_});
            for (mark_ = offset(); mark_ < line_.size() && precedes_value(line_[mark_]);)
                ++mark_;
        } else if (!headers_.empty()) {
            if (name.size() > short_string_size_max)
                return refuse(std::format("a header's name must not be longer than {} bytes",
                                          short_string_size_max));
            headers_.back().name = name;
        }
        return true;
    }

    bool parse_error(std::size_t count, const std::string& /*token*/,
                     const nlohmann::json::exception& why) {
        std::string text = explain_json_error(why);
        if (frame_max_ && text.contains("end of input"))
            text += "; each object needs one line, as `jq -c` writes it";
        fault_ = {count - 1, std::move(text)};
        return false;
    }

  private:
    /// An object or array of the headers whose end is still to come.
    struct level {
        bool is_object = true;
        std::string name = {}; // of its next field
        table fields = {};
        array values = {};
    };

    std::size_t offset() const { return static_cast<std::size_t>(read_ - line_.data()); }

    bool refuse(std::string text) {
        fault_ = {depth_ == 0 ? 0 : offset() - 1, std::move(text)};
        return false;
    }

    bool enter(bool is_object) {
        if (headers_.size() == table_depth_max_default)
            return refuse(std::format("headers must not nest deeper than {}", headers_.size()));
        if (!headers_.empty() ||
            (frame_max_ && depth_ == 1 && out_.members.back().name == "headers"))
            headers_.push_back({is_object});
        ++depth_;
        return true;
    }

    bool leave() {
        if (--depth_ == 0)
            return true;
        if (headers_.empty())
            return end_value(nullptr);
        const level ended = std::move(headers_.back());
        headers_.pop_back();
        if (!headers_.empty())
            return ended.is_object ? end_value(ended.fields) : end_value(ended.values);
        out_.members.back().fields = out_.keep(ended.fields.view());
        return end_value(nullptr);
    }

    template <class Number>
    bool end_number(Number value, bool is_exact) {
        if (!is_exact && !headers_.empty())
            return refuse("a header's number must fit into 64 bits with a sign; put it in quotes");
        if (depth_ != 1)
            return end_value(value);
        end_member(line_.find_first_not_of("0123456789+-.eE", mark_)); // the parser has read on
        return true;
    }

    template <class Value>
    bool end_value(const Value& value) {
        if (depth_ == 0)
            return refuse(R"(a task is an object, such as {"body":"text"})");
        if (depth_ == 1)
            end_member(offset());
        return headers_.empty() || append_to_headers(value);
    }

    bool append_to_headers(const table_value& value) {
        level& open = headers_.back();
        const std::string_view bytes = open.is_object
                                           ? open.fields.append(open.name, value).view().bytes()
                                           : open.values.append(value).view().bytes();
        if (bytes.size() <= header_growth_max * frame_max_.value_or(0))
            return true;
        fault_ = {.at = out_.members.back().at,
                  .text = std::format(R"("headers": must fit into one frame of {} bytes; put )"
                                      R"(large data into "body")",
                                      frame_max_.value_or(0)),
                  .is_too_large = true};
        return false;
    }

    void end_member(std::size_t end) {
        out_.members.back().source = line_.substr(mark_, end - mark_);
        mark_ = end;
        if (is_array_)
            start_element();
    }

    void start_element() {
        mark_ = line_.find_first_not_of(", \t\r\n", mark_);
        out_.members.push_back({.name = out_.keep(std::to_string(out_.members.size()))});
    }

    std::string_view line_;
    const char* read_;
    std::optional<std::size_t> frame_max_;
    json_object& out_;
    bool is_array_ = false;
    std::size_t depth_ = 0;
    std::size_t mark_ = 0; // where the last member's value begins; after it, where it ends
    std::vector<level> headers_;
    std::optional<line_fault> fault_;
};

} // namespace

std::optional<line_fault> split_object(std::string_view line, std::size_t frame_max,
                                       json_object& out) {
    return object_splitter(line, frame_max, out).split();
}

std::optional<line_fault> split_fields(std::string_view text, json_object& out) {
    return object_splitter(text, std::nullopt, out).split();
}

std::optional<line_fault> split_container(std::string_view text, json_object& out) {
    object_splitter splitter(text, std::nullopt, out);
    return text.starts_with('[') ? splitter.split_array() : splitter.split();
}

std::size_t column_of(std::string_view line, std::size_t at) {
    std::size_t column = 1;
    for (line = line.substr(0, at); !line.empty(); ++column)
        line.remove_prefix(first_character(line).size());
    return column;
}

} // namespace taskwire::tools
