/* A preloaded library that stops a program's clocks, for guard_test.py. The client flushes and
 * yields by elapsed time. Under callgrind, which slows it some fifty times, that happens far more
 * often than natively, and the count of instructions would depend on the machine's speed. */
#include <time.h>

int clock_gettime(clockid_t clock, struct timespec* now) {
    (void)clock;
    now->tv_sec = 3600;
    now->tv_nsec = 0;
    return 0;
}
