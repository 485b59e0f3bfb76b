#pragma once

#include <functional>
#include <system_error>

#include <taskwire/asio.hpp>
#include <taskwire/connect_options.hpp>
#include <taskwire/detail/async/callback.hpp>
#include <taskwire/proto/sasl.hpp>

namespace taskwire::detail {

/// Runs the callbacks that a connection has to wait for, on another thread than the connection's.
/// A blocking client and a `loop_client` each have one.
struct callback_host {
    using credentials_provider = std::function<std::error_code(proto::credentials&)>;
    using credentials_callback = callback<std::error_code, const proto::credentials&>;

    /// Calls the provider with these defaults, and hands its answer back to the connection.
    std::function<void(credentials_provider, proto::credentials, credentials_callback)>
        fetch_credentials;
    /// Runs a job that calls `connect_options::dial`.
    std::function<void(callback<>)> run_dial;
    /// Returns the executor of a dial attempt. Its handlers never run concurrently with the job of
    /// `run_dial`. The executor stays valid after the client has ended, and then drops its
    /// handlers.
    std::function<strand()> make_dial_strand;
};

/// A `connect_options::dial` that the library provides. It runs none of the program's code, so a
/// `loop_client` connects through it without waiting for the loop.
struct library_dial {
    std::function<void(const dial_attempt&)> connect;

    void operator()(const dial_attempt& attempt) const { connect(attempt); }
};

} // namespace taskwire::detail
