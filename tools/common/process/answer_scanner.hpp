#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// What follows `task-done TICKET` in a child's answer.
struct child_answer {
    std::optional<int> status; // empty: the answer is malformed
    std::string message;       // for a malformed answer, all the text after the ticket
};

/// Finds the answer `task-done TICKET STATUS [MESSAGE]` in the stdout of a long-lived child. All
/// other bytes are passed on as output, however the stream is cut into pieces. The scanner's memory
/// is bounded.
/// *Thread safety*: none.
class answer_scanner {
  public:
    /// The limit for the text after the ticket; the rest of a longer line is dropped.
    static constexpr std::size_t answer_size_max = 4096;

    /// *Lifetimes*: the views are valid until the next call, and no longer than the input of
    /// feed().
    struct result {
        std::string_view output = {};
        std::optional<child_answer> answer = {};
        std::string_view rest = {}; // the output after the answer
    };

    /// Looks for one answer with this ticket from now on.
    void expect(std::string_view ticket);
    result feed(std::string_view bytes);
    /// Call this at the end of the stream. It completes an answer that lacks its newline.
    result end();

  private:
    enum class stage { idle, searching, in_answer };

    result read_answer(std::string_view output, std::string_view bytes);

    stage stage_ = stage::idle;
    std::string marker_; // task-done TICKET
    std::string held_;   // what may be the start of the marker; or the answer so far
    std::string joined_; // the previous held_, followed by the next piece of the stream
};

} // namespace taskwire::tools
