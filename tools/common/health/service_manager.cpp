#include <common/health/service_manager.hpp>

#include <common/units/number.hpp>

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <format>

namespace taskwire::tools::health {
namespace {

/// Enough for the end of a worker behind its last task.
constexpr std::chrono::microseconds stop_extension{std::chrono::seconds{30}};

std::string variable(const char* name) {
    const char* const value = std::getenv(name);
    return value != nullptr ? value : "";
}

} // namespace

service_manager::service_manager() : path_(variable("NOTIFY_SOCKET")) {
    if (path_.find_first_of("/@") != 0 || path_.size() >= sizeof(sockaddr_un::sun_path))
        return;
    if (path_.front() == '@') // an abstract name
        path_.front() = '\0';
    socket_.reset(::socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    const std::string watched = variable("WATCHDOG_PID");
    const auto us = parse_number(variable("WATCHDOG_USEC"), {1000});
    has_watchdog_ = (watched.empty() || watched == std::to_string(::getpid())) && us.has_value();
    if (has_watchdog_)
        interval_ = std::min(interval_, std::chrono::microseconds(*us / 2));
}

void service_manager::report(service_phase phase, std::string_view status, bool has_tasks) {
    if (phase == service_phase::starting && has_seen_outage_)
        phase = service_phase::ready;
    std::string text = std::format("STATUS={}\n", status);
    if (phase != told_)
        text += phase == service_phase::ready ? "READY=1\n" : "STOPPING=1\n";
    if (has_watchdog_)
        text += "WATCHDOG=1\n";
    if (phase == service_phase::stopping && has_tasks)
        text += std::format("EXTEND_TIMEOUT_USEC={}\n", stop_extension.count());
    sockaddr_un to{.sun_family = AF_UNIX, .sun_path = {}};
    const std::size_t size =
        offsetof(sockaddr_un, sun_path) + path_.copy(std::data(to.sun_path), sizeof to.sun_path);
    if (::sendto(socket_.get(), text.data(), text.size(), 0, reinterpret_cast<sockaddr*>(&to),
                 static_cast<socklen_t>(size)) >= 0)
        told_ = phase;
}

} // namespace taskwire::tools::health
