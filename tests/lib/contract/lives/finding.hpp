#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::test::lives {

/// The result for one promise that applies to a life.
struct finding {
    std::string_view promise;
    std::string evidence{};       ///< empty if the promise was kept
    std::string_view exemption{}; ///< names the combination that excuses the evidence

    bool is_broken() const { return !evidence.empty() && exemption.empty(); }
};

/// Formats evidence: the label, the number of messages, and the first eight of them. Returns an
/// empty string if there are no messages.
inline std::string list_of(std::string_view label, const std::vector<int>& messages) {
    if (messages.empty())
        return {};
    auto text = std::string{label} + " (" + std::to_string(messages.size()) + "):";
    for (std::size_t index = 0; index < std::min<std::size_t>(messages.size(), 8); ++index)
        text.append(" ").append(std::to_string(messages[index]));
    return text;
}

} // namespace taskwire::test::lives
