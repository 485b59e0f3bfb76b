// A C++11 program whose threads emit events: server URL QUEUE
#include <thread>

#include "events.h"

int main(int argc, char** argv) {
    events* const sender = argc == 3 ? events_open(argv[1]) : nullptr;
    if (sender == nullptr)
        return 2;
    std::thread worker([&] { events_emit(sender, argv[2], "from a thread"); });
    events_emit(sender, argv[2], "from C++11");
    worker.join();
    return events_close(sender) == 0 ? 0 : 1;
}
