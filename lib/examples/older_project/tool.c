/* A C program that emits an event: tool URL QUEUE */
#include <stddef.h>

#include "events.h"

int main(int argc, char** argv) {
    struct events* const sender = argc == 3 ? events_open(argv[1]) : NULL;
    if (sender == NULL)
        return 2;
    events_emit(sender, argv[2], "from C");
    return events_close(sender) == 0 ? 0 : 1;
}
