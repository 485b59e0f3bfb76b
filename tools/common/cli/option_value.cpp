#include <common/cli/option_value.hpp>

#include <common/cli/usage_error.hpp>
#include <common/encoding/text.hpp>
#include <taskwire/printable.hpp>

#include <algorithm>
#include <format>
#include <initializer_list>
#include <iterator>
#include <utility>

namespace taskwire::tools {

namespace {

enum class text_kind {
    word,     // what the option's own parser reads, or a file's name
    name,     // of a queue, an exchange or a routing key
    text,     // anything
    literal,  // anything, also blanks alone
    property, // likewise, but AMQP limits it
};

constexpr std::pair<std::string_view, text_kind> kinds[] = {
    {"QUEUE", text_kind::name},     {"NAME", text_kind::name},     {"EXCHANGE", text_kind::name},
    {"KEY", text_kind::name},       {"LINE", text_kind::text},     {"K=V", text_kind::text},
    {"URL", text_kind::text},       {"FILE...", text_kind::text},  {"TEXT", text_kind::property},
    {"STRING", text_kind::literal}, {"REGEX", text_kind::literal}, {"PATTERN", text_kind::literal}};

text_kind text_kind_of(const option& row) {
    const std::string& name = row.value.name;
    const auto* const found = std::find_if(std::begin(kinds), std::end(kinds),
                                           [&](const auto& each) { return each.first == name; });
    return found == std::end(kinds) ? text_kind::word : found->second;
}

std::string spell(char control) {
    switch (control) {
    case '\r':
        return "\\r, which ends the lines of Windows files";
    case '\n':
        return "\\n";
    case '\t':
        return "\\t";
    default:
        return std::format("\\x{:02x}", static_cast<unsigned char>(control));
    }
}

std::string fault_of_blanks(std::string_view text) {
    if (text.empty())
        return "must not be empty";
    return trimmed(text).empty() ? "must not be blank" : "";
}

std::string fault_of_characters(std::string_view text) {
    const auto control = std::find_if(text.begin(), text.end(), [](char c) {
        return static_cast<unsigned char>(c) < ' ' || c == '\x7f';
    });
    if (control != text.end())
        return std::format("must not contain a control character ({})", spell(*control));
    return text.contains(utf8_mark) ? "must not contain a byte order mark (BOM), which is invisible"
                                    : "";
}

std::string fault_of_size(std::string_view text) {
    return text.size() > short_string_size_max
               ? std::format("must not be longer than {} bytes", short_string_size_max)
               : "";
}

std::string first_fault(std::initializer_list<std::string> faults) {
    for (const std::string& each : faults)
        if (!each.empty())
            return each;
    return {};
}

} // namespace

std::string fault_of_name(std::string_view name) {
    const bool is_printable = printable(name) == name; // and UTF-8, or the broker hangs up
    return first_fault({fault_of_blanks(name), fault_of_characters(name),
                        is_printable ? "" : "must be valid UTF-8", fault_of_size(name)});
}

std::string fault_of_value(const option& row, std::string_view value) {
    if (value.empty())
        return row.value.may_be_empty ? "" : fault_of_blanks(value);
    switch (text_kind_of(row)) {
    case text_kind::word:
        return first_fault({fault_of_blanks(value), fault_of_characters(value)});
    case text_kind::name:
        return fault_of_name(value);
    case text_kind::text:
        return fault_of_blanks(value);
    case text_kind::property:
        return fault_of_size(value);
    case text_kind::literal:
        break;
    }
    return {};
}

bool is_free_text(const option& row) {
    const text_kind kind = text_kind_of(row);
    return kind != text_kind::word && kind != text_kind::name;
}

void refuse_url(std::string_view operand) {
    if (operand.starts_with("amqp://") || operand.starts_with("amqps://"))
        throw usage_error("a URL needs --url before it");
}

void check_queue(std::string_view operand) {
    refuse_url(operand);
    if (const std::string fault = fault_of_name(operand); !fault.empty())
        throw usage_error("QUEUE " + fault);
}

} // namespace taskwire::tools
