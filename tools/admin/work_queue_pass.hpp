#pragma once

#include <admin/session.hpp>
#include <browse/queue_pass.hpp>

#include <functional>
#include <string>

namespace taskwire::tools::admin {

/// Makes a pass over a work queue for `peek` or `move`: it refuses a queue that reading could harm,
/// and closes everything at the end. `read` calls start() and reads; tasks that it keeps go back as
/// a worker would hand them back. Returns the exit status, which is that of `read` if all is well.
asio::awaitable<int> pass_over(session& run, browse::queue_pass& pass, std::string queue,
                               std::function<asio::awaitable<int>()> read);

/// Call it first in `read`, if tasks are to be published to the same broker.
asio::awaitable<std::optional<advice>> check_for_alarm(browse::queue_pass& pass);

} // namespace taskwire::tools::admin
