#pragma once

#include <functional>
#include <system_error>

#include <taskwire/asio.hpp>
#include <taskwire/detail/callback.hpp>
#include <taskwire/proto/options.hpp>

namespace taskwire::detail {

/// Runs the callbacks that connecting waits for, away from the connection's strand. A blocking
/// client has one; an asynchronous client calls them on its strand.
///
/// *Thread safety*: call it on the connection's strand.
class callback_host {
  public:
    using credentials_provider = std::function<std::error_code(proto::credentials&)>;
    using credentials_callback = callback<std::error_code, const proto::credentials&>;

    /// Calls the provider, then `done` on the strand. One request at a time.
    virtual void fetch_credentials(credentials_provider provider, proto::credentials defaults,
                                   credentials_callback done) = 0;
    /// Runs a job that calls `connect_options::dial`.
    virtual void run_dial(callback<> job) = 0;
    /// The executor of a dial attempt. Its handlers overlap neither with that job nor with the
    /// connection's strand. It stays valid after the client's end, and then drops its handlers.
    virtual strand make_dial_strand() = 0;

  protected:
    ~callback_host() = default;
};

} // namespace taskwire::detail
