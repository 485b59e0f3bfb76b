#include <commands/check/help_text.hpp>

namespace taskwire::tools::checking {

command_help help_text() {
    return {
        .summary = "query the health endpoint of a worker",
        .usage = {"ADDRESS [OPTIONS]"},
        .examples = {{"taskwire check 8080", "is the worker ready?"},
                     {"taskwire check http://127.0.0.1:8080/metrics", "print its metrics"},
                     {"taskwire check unix:/run/mails.sock:/live", "liveness, via a Unix socket"}},
        .description = {"ADDRESS is the address that you gave to the worker's --health, or a "
                        "URL. Without a path, or with / alone, the request goes to /ready. The "
                        "body of the response is printed."},
        .common_options = {"--within"},
        .statuses = {{"0", "The response has status 200."},
                     {"1", "The response has another status, or there is no response."},
                     {"64", "The command line is invalid."}}};
}

} // namespace taskwire::tools::checking
