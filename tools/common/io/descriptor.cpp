#include <common/io/descriptor.hpp>

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>

namespace taskwire::tools {

namespace {

constexpr int descriptor_count_max = 65'536; // closed one by one where close_range is missing
constexpr std::size_t chunk_size = std::size_t{64} * 1024;

std::array<bool, STDERR_FILENO + 1> is_substituted{};

std::error_code last_error() {
    return {errno, std::system_category()};
}

std::error_code append_all(int descriptor, std::size_t size_max, std::string& out) {
    while (true) {
        const std::size_t before = out.size();
        out.resize(before + chunk_size);
        std::error_code fault;
        out.resize(before + read_some(descriptor, std::span(out).subspan(before), fault).size());
        if (out.size() == before)
            return fault;
        if (out.size() > size_max)
            return std::make_error_code(std::errc::file_too_large);
    }
}

} // namespace

void open_standard_descriptors() {
    int descriptor = STDIN_FILENO;
    for (bool& is_closed : is_substituted) {
        is_closed = ::fcntl(descriptor++, F_GETFD) < 0;
        if (is_closed)
            ::open("/dev/null", O_RDWR); // takes the lowest free number, which is this one
    }
}

bool was_closed(int descriptor) {
    return is_substituted.at(static_cast<std::size_t>(descriptor));
}

bool is_pollable(int descriptor) {
    struct stat status{};
    if (::fstat(descriptor, &status) != 0)
        return false;
    return S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode) || ::isatty(descriptor) == 1;
}

status_flags_guard::status_flags_guard(int descriptor)
    : descriptor_(descriptor), flags_(::fcntl(descriptor, F_GETFL)) {}

status_flags_guard::~status_flags_guard() {
    if (flags_ >= 0)
        ::fcntl(descriptor_, F_SETFL, flags_);
}

void close_descriptors_from(int first) {
    // By number, since glibc before 2.34 and some sandboxes know nothing of it.
    if (::syscall(SYS_close_range, first, ~0U, 0) != 0)
        for (int open = first; open < descriptor_count_max; ++open)
            ::close(open);
}

bool write_all(int descriptor, std::string_view content) {
    while (!content.empty()) {
        const ssize_t written = ::write(descriptor, content.data(), content.size());
        if (written < 0 && errno != EINTR)
            return false;
        content.remove_prefix(written > 0 ? static_cast<std::size_t>(written) : 0);
    }
    return true;
}

std::string_view read_some(int descriptor, std::span<char> buffer, std::error_code& fault) {
    while (true) {
        if (const ssize_t got = ::read(descriptor, buffer.data(), buffer.size()); got >= 0)
            return {buffer.data(), static_cast<std::size_t>(got)};
        if (errno == EAGAIN) { // our parent has made it non-blocking
            pollfd input{.fd = descriptor, .events = POLLIN, .revents = 0};
            ::poll(&input, 1, -1);
        } else if (errno != EINTR) {
            fault = last_error();
            return {};
        }
    }
}

std::error_code read_file(const std::string& path, std::size_t size_max, std::string& out) {
    out.clear();
    const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (descriptor < 0)
        return last_error();
    const std::error_code fault = append_all(descriptor, size_max, out);
    ::close(descriptor);
    return fault;
}

} // namespace taskwire::tools
