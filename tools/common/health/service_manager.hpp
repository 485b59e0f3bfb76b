#pragma once

#include <common/io/unique_fd.hpp>

#include <chrono>
#include <string>
#include <string_view>

namespace taskwire::tools::health {

enum class service_phase { starting, ready, stopping };

/// The service manager that $NOTIFY_SOCKET names, if any. Source: systemd, sd_notify(3) and
/// sd_watchdog_enabled(3).
/// *Thread safety*: none.
/// *Errors*: a report that cannot be sent at once is left out; the next one makes up for it.
class service_manager {
  public:
    service_manager();

    explicit operator bool() const { return static_cast<bool>(socket_); }
    /// Between two reports.
    std::chrono::microseconds interval() const { return interval_; }
    /// The next report ends the start, so that an outage neither delays the boot nor times out.
    void on_outage() { has_seen_outage_ = true; }
    /// `status` is one line. `has_tasks`: a stop needs more time.
    void report(service_phase phase, std::string_view status, bool has_tasks);

  private:
    unique_fd socket_;
    std::string path_;
    std::chrono::microseconds interval_{std::chrono::seconds{1}};
    service_phase told_ = service_phase::starting;
    bool has_watchdog_ = false;
    bool has_seen_outage_ = false;
};

} // namespace taskwire::tools::health
