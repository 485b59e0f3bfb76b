#pragma once

#include <memory>
#include <vector>

#include <taskwire/detail/test_broker/connection.hpp>

namespace taskwire::detail::test_broker {

/// The model behind `testing::broker`. It has no I/O, no clock and no threads.
///
/// Bytes enter through a `connection`, whose `channel`s act on the `virtual_host`, and leave
/// through its `link`. After every change, call `dispatch`.
class server {
  public:
    enum class run_status { running, stopped, shut_down };

    explicit server(broker_time start) : host(start) {}

    /// *Errors*: throws std::system_error unless the server is running.
    std::shared_ptr<connection> accept();
    void set_alarm(bool has_alarm);
    void drop_connections();
    void stop();
    /// Releases lost connections, delivers what is due, and wakes the clients that can read.
    void dispatch();

    virtual_host host;
    fault_plan faults;
    test_failures failures;
    run_status status = run_status::running;

  private:
    /// Closes the connections, and removes what does not survive a restart.
    void reset();

    std::vector<std::shared_ptr<connection>> connections_;
};

} // namespace taskwire::detail::test_broker
