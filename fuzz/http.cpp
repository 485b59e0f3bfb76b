#include <health/request.hpp>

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
    fuzz::hold(later->refusal == asked->refusal && later->path == asked->path,
               "what follows the head changes nothing");
    const std::string begin = std::string(asked->wants_body ? "GET " : "HEAD ").append(asked->path);
    fuzz::hold(asked->refusal != 0 || (asked->path.starts_with('/') && bytes.starts_with(begin)),
               "the path is the one that was asked for");
}

} // namespace

const fuzz::target fuzz::fuzzed{run, 32'768, 8};
