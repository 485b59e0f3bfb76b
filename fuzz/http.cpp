#include <common/health/request.hpp>

#include <string>

#include "target.hpp"

namespace {

using namespace taskwire;
using tools::health::parse_request;

/// A request is judged once its head is there, whatever follows, and no head waits for ever.
void run(fuzz::input in) {
    const std::string_view bytes = in.rest();
    const std::string longer = std::string(bytes).append(tools::health::head_size_max, 'x');
    const auto asked = parse_request(bytes);
    const auto later = parse_request(longer);
    fuzz::hold(later.has_value(), "a head has a limit");
    if (!asked || !later)
        return;
    fuzz::hold(later->refusal == asked->refusal && later->method == asked->method &&
                   later->path == asked->path,
               "what follows the head changes nothing");
    if (asked->refusal != 0)
        return;
    std::string_view line = bytes.substr(bytes.find_first_not_of("\r\n"));
    line = line.substr(0, line.find('\n'));
    fuzz::hold(line.starts_with(std::string(asked->method) + ' '),
               "the method is the one that was sent");
    std::string_view target = line.substr(0, line.rfind(' ')).substr(asked->method.size() + 1);
    target = target.substr(0, target.find('?'));
    const bool is_asked_for = target.starts_with('/')
                                  ? target == asked->path
                                  : asked->path == "/" || target.ends_with(asked->path);
    fuzz::hold(asked->path.starts_with('/') && is_asked_for,
               "the path is the one that was asked for");
}

} // namespace

const fuzz::target fuzz::fuzzed{run, 32'768, 8};
