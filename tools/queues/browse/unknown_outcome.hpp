#pragma once

#include <queues/broker/advice.hpp>
#include <queues/broker/queues.hpp>

#include <string>

namespace taskwire::tools {

/// The advice for an error that has interrupted a change, such as a purge. Unless the broker has
/// refused the request, the change may have happened, or may still happen. `doubt` tells the user
/// what may be the case now, and how to check.
inline advice advise_on_change(const error& fault, const advice_context& context,
                               const std::string& doubt) {
    advice cause = advise(fault, context);
    if (is_channel_error(fault) || cause.code != exit_code::unavailable)
        return cause;
    return {cause.problem + ", so the outcome is unknown", doubt, exit_code::temporary};
}

/// The advice if the broker may not have the acknowledgements for tasks that should leave `queue`.
inline advice advise_on_lost_acks(const std::string& queue, const std::string& doubt) {
    return {"the broker has not confirmed that the tasks have left '" + queue + "'", doubt,
            exit_code::temporary};
}

} // namespace taskwire::tools
