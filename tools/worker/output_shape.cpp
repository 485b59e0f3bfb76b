#include <worker/output_shape.hpp>

#include <worker/file_name.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace taskwire::tools::worker {

std::string tag_of(std::string_view id, std::size_t slot, bool has_color) {
    constexpr std::size_t width = 8;
    constexpr std::array colors{36, 32, 35, 94, 96, 92, 95}; // red and yellow are for messages
    const std::string name = file_name_of(id);
    const std::string tag =
        fmt::format("{:>{}} |", name.substr(name.size() - std::min(name.size(), width)), width);
    return has_color ? fmt::format("\x1b[{}m{}\x1b[0m ", colors[slot % colors.size()], tag)
                     : tag + " ";
}

std::string_view output_shape::take(std::string_view bytes) {
    result_.clear();
    switch (mode_) {
    case output_mode::automatic:
    case output_mode::raw:
        return bytes;
    case output_mode::tag:
        while (!bytes.empty()) {
            const auto line = bytes.substr(0, std::min(bytes.find('\n'), bytes.size()) + 1);
            if (!std::exchange(is_in_line_, !line.ends_with('\n')))
                result_ += tag_;
            result_ += line;
            bytes.remove_prefix(line.size());
        }
        break;
    case output_mode::group:
        held_ += bytes;
        if (held_.size() > held_max_)
            result_.swap(held_);
        break;
    case output_mode::discard:
        break;
    }
    return result_;
}

std::string_view output_shape::end() {
    return is_in_line_ ? "\n" : std::string_view(held_);
}

} // namespace taskwire::tools::worker
