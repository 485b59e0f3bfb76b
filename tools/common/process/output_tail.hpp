#pragma once

#include <common/console/password_mask.hpp>

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// The last 4 KiB of a stream: kept of stderr to explain a failure.
class output_tail {
  public:
    static constexpr std::size_t size_max = 4096;

    void feed(std::string_view chunk) {
        bytes_.append(chunk);
        // Cuts off the front only when twice as much has gathered, so that the cost is linear.
        if (bytes_.size() > 2 * kept_size)
            bytes_.erase(0, bytes_.size() - kept_size);
    }

    std::string_view view() const { return bytes_; }
    /// Passwords are masked, because the text is stored in tasks and replies.
    std::string take() {
        std::string text = mask_passwords(bytes_);
        bytes_.clear();
        text.erase(0, text.size() - std::min(text.size(), size_max));
        return text;
    }

  private:
    /// A password is recognized by the text before it, so more is kept than is returned.
    static constexpr std::size_t kept_size = 2 * size_max;

    std::string bytes_;
};

} // namespace taskwire::tools
