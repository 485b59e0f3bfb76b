"""Gives a program a wrong wall clock, with libfaketime."""
import os
import subprocess

# libfaketime also shifts the absolute times of a monotonic timerfd. Asio sets 1 ns for a timer that is due, so with a
# clock that is an hour behind, that timer would wait until the machine has been up for an hour.
REAL_TIMERFD = """
#include <sys/syscall.h>
#include <unistd.h>
int timerfd_settime(int fd, int flags, const void* value, void* old_value) {
    return syscall(SYS_timerfd_settime, fd, flags, value, old_value);
}
"""


def with_faketime(folder, **settings):
    """Returns an environment that preloads libfaketime. The faketime wrapper would intercept the test's signals."""
    shim = os.path.join(folder, "real_timerfd.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", shim, "-x", "c", "-"], input=REAL_TIMERFD, text=True, check=True)
    library = subprocess.check_output(["faketime", "now", "printenv", "LD_PRELOAD"], text=True).strip()
    return {**os.environ, "LD_PRELOAD": f"{shim}:{library}", "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "ASAN_OPTIONS": "verify_asan_link_order=0", **settings}
