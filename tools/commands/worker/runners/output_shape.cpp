#include <commands/worker/runners/output_shape.hpp>

#include <queues/broker/file_name.hpp>

#include <algorithm>
#include <array>
#include <format>

namespace taskwire::tools::worker {

std::string tag_of(std::string_view id, std::size_t slot, bool has_color) {
    constexpr std::array colors{36, 32, 35, 94, 96, 92, 95}; // red and yellow are for messages
    const std::string tag = std::format("{:>{}} |", output_tag_of(id), output_tag_size_max);
    return has_color ? std::format("\x1b[{}m{}\x1b[0m ", colors[slot % colors.size()], tag)
                     : tag + " ";
}

std::string_view output_shape::take(std::string_view bytes) {
    if (mode_ != output_mode::tag && mode_ != output_mode::group)
        return mode_ == output_mode::discard ? "" : bytes;
    while (!tag_.empty() && !bytes.empty()) {
        const auto part = bytes.substr(0, std::min(bytes.find_first_of("\r\n"), bytes.size()) + 1);
        // Text after a carriage return overwrites the tag on a terminal.
        const bool redraws = last_byte_ == '\r' && part != "\r" && part != "\n";
        if (last_byte_ == '\n' || redraws)
            held_ += tag_;
        held_ += part;
        last_byte_ = part.back();
        bytes.remove_prefix(part.size());
    }
    held_ += bytes;
    result_.clear();
    if (held_.size() > held_max_)
        result_.swap(held_);
    return result_;
}

std::string_view output_shape::end() {
    if (last_byte_ != '\n')
        held_ += '\n';
    return held_;
}

} // namespace taskwire::tools::worker
