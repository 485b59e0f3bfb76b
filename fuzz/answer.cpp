#include <common/process/answer_scanner.hpp>

#include <algorithm>
#include <string>

#include "target.hpp"

namespace {

using namespace taskwire;
using tools::answer_scanner;

constexpr std::string_view marker = "task-done t1";

struct findings {
    std::string output;
    std::optional<tools::child_answer> answer;

    void add(const answer_scanner::result& found) {
        output.append(found.output).append(found.rest);
        fuzz::hold(!answer || !found.answer, "a request has one answer");
        answer = answer ? answer : found.answer;
    }
};

findings scan(std::string_view stream, std::size_t piece_size) {
    answer_scanner scanner;
    scanner.expect("t1");
    findings result;
    for (std::size_t offset = 0; offset < stream.size(); offset += piece_size) {
        const std::string piece(
            stream.substr(offset, piece_size)); // so that ASan sees a stale view
        result.add(scanner.feed(piece));
    }
    result.add(scanner.end());
    return result;
}

/// The first byte is the size of the pieces, and the rest is a child's stdout.
void run(fuzz::input in) {
    const std::string_view bytes = in.rest();
    if (bytes.size() < 2)
        return;
    const std::string_view stream = bytes.substr(1);
    const findings whole = scan(stream, stream.size());
    const findings cut = scan(stream, 1U + static_cast<unsigned char>(bytes.front()) % 32U);

    const std::size_t start = std::min(stream.find(marker), stream.size());
    const std::size_t end = stream.find_first_of(std::string_view("\n\0", 2), start);
    std::string output(stream.substr(0, start));
    output += end == std::string_view::npos ? "" : stream.substr(end + 1);
    fuzz::hold(whole.output == output && cut.output == output, "all but the answer is output");
    fuzz::hold(whole.answer.has_value() == (start < stream.size()) &&
                   cut.answer.has_value() == whole.answer.has_value(),
               "only the right ticket answers");
    if (!whole.answer || !cut.answer)
        return;
    fuzz::hold(whole.answer->status == cut.answer->status &&
                   whole.answer->message == cut.answer->message,
               "the cuts change nothing");
    fuzz::hold(whole.answer->message.size() <= answer_scanner::answer_size_max,
               "a message has a limit");
    const int status = whole.answer->status.value_or(0);
    fuzz::hold(status >= 0 && status <= 255, "a status is an exit status");
}

} // namespace

const fuzz::target fuzz::fuzzed{run, 32'768, 16};
