#include <common/process/file_limit.hpp>

#include <sys/resource.h>

#include <algorithm>
#include <optional>

namespace taskwire::tools {

namespace {

std::optional<rlimit> original_file_limit; // empty unless the limit was raised

} // namespace

std::uint64_t raise_file_limit(std::uint64_t count) {
    rlimit present{RLIM_INFINITY, RLIM_INFINITY};
    ::getrlimit(RLIMIT_NOFILE, &present);
    const rlimit raised{std::min<rlim_t>(count, present.rlim_max), present.rlim_max};
    if (raised.rlim_cur <= present.rlim_cur || ::setrlimit(RLIMIT_NOFILE, &raised) != 0)
        return present.rlim_cur;
    original_file_limit = original_file_limit.value_or(present);
    return raised.rlim_cur;
}

void restore_file_limit() {
    if (original_file_limit)
        ::setrlimit(RLIMIT_NOFILE, &*original_file_limit);
}

} // namespace taskwire::tools
