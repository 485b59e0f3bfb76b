#include <commands/bench/help_text.hpp>

namespace taskwire::tools::bench {

command_help help_text() {
    return {
        .summary = "measure the throughput and latency of a broker",
        .usage = {"[OPTIONS] publish|consume|both|roundtrip",
                  "[OPTIONS] exec [-- COMMAND [ARG...]]"},
        .examples =
            {{"taskwire bench both", "publish and consume for 10 s"},
             {"taskwire bench both -r 2000", "latency at 2,000 messages a second"},
             {"taskwire bench exec -y 4 -- ./resize", "tasks per second, running 4 at once"},
             {"taskwire bench both -x 2 -y 4 -s 1K -z 30 --verify", "account for every message"},
             {"taskwire bench publish --queue-type classic -C 1000000",
              "publish a million messages to a classic queue"},
             {"taskwire bench roundtrip --json | jq .latency_us", "print the latency percentiles"}},
        .description = {"publish measures how fast messages are confirmed, and consume how fast a "
                        "full queue is emptied. both publishes and consumes at the same time. "
                        "roundtrip sends and receives one message at a time. exec starts a process "
                        "for each task, as a worker does.",
                        "A benchmark creates its own queue and deletes it at the end. Latency is "
                        "measured from the time at which a message was handed to the client, or "
                        "with --rate from the time for which it was scheduled."},
        .common_options = {"--producers", "--consumers", "--size", "--pmessages", "--time",
                           "--rate", "--queue-type", "--verify", "--json", "--url"},
        .statuses = {
            {"0", "The measurement is complete."},
            {"1", "Messages were lost, duplicated, reordered, not confirmed or not delivered, or "
                  "COMMAND failed."},
            {"64", "The command line or the configuration is invalid."},
            {"69", "The broker is unreachable."},
            {"75",
             "The run was interrupted and the report is partial, or COMMAND could not be started."},
            {"77", "The broker refused the login or a permission."},
            {"78", "COMMAND cannot be executed."},
            {"128+N", "The run was stopped by a second signal with the number N. Its queue was not "
                      "deleted."}}};
}

} // namespace taskwire::tools::bench
