#pragma once

#include <memory>

#include <taskwire/client_options.hpp>
#include <taskwire/detail/async/callback_host.hpp>
#include <taskwire/detail/loop/client_thread.hpp>

namespace taskwire::detail {

/// Makes the callbacks of `client_options` run on the thread of a program's event loop.
class option_callbacks {
  public:
    explicit option_callbacks(const std::shared_ptr<client_thread>& thread);

    /// Moves the callbacks into the loop's queue, and returns options that refer to them there.
    client_options adopt(client_options options);

    callback_host host;

  private:
    void fetch_credentials(callback_host::credentials_provider provider,
                           const proto::credentials& defaults,
                           callback_host::credentials_callback done);

    client_thread& thread_;
    /// These callbacks own their connections, so they must stay on the client's thread.
    proto::ring<callback_host::credentials_callback> credentials_waiters_;
};

} // namespace taskwire::detail
