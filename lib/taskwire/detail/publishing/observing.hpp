#pragma once

#include <utility>

#include <taskwire/detail/async/records.hpp>
#include <taskwire/detail/session/outgoing.hpp>
#include <taskwire/observer.hpp>

/// How a publish reaches the client's observer. The public handles call these functions, not the
/// cores, so the observer runs in the caller's context and sees none of the library's own messages.
namespace taskwire::detail {

class channel_core;

/// Shows a message to `on_publish`, which must be set.
TASKWIRE_INLINE publish_observation begin_publish(const records& client,
                                                  observed_publish& message) {
    try {
        return client.on_publish(message);
    } catch (...) {
        message.discard_changes();
        report_observer_exception();
    }
    return {};
}

/// If the outcome has a `failure_notice`, the observer gets a copy without the notice. The failure
/// then counts as unread until the program itself reads it.
inline void end_publish(publish_observation& observation, const publish_outcome& outcome) {
    if (notice_of(outcome) != nullptr) [[unlikely]]
        end_with_copy(observation, outcome);
    else
        observation.end(outcome);
}

/// Ends the observation of a message whose operation has failed. The outcome is `unknown` if the
/// broker may have the message, unless the failure is the broker's answer to it.
void end_publish(publish_observation& observation, const failure& fault, bool was_sent);

/// An outcome's callback that ends an observation first.
template <class Callback>
struct observed_callback {
    Callback callback;
    /// Declared last, so that the compiler can omit the destructor's check in a moved-from object.
    publish_observation observation;

    void operator()(publish_outcome&& outcome) {
        end_publish(observation, outcome);
        callback(std::move(outcome));
    }
};

/// A message that owns its bytes, and its observation, which is empty without an observer.
struct observed_outgoing {
    outgoing message;
    publish_observation observation;
};

/// Shows a message to `on_publish`, which must be set, and encodes it.
observed_outgoing observe_and_encode(const records& client, const spec::basic::publish& method,
                                     const spec::basic::properties& properties,
                                     const offered_body& body);

/// The same for a client that may have no observer.
inline observed_outgoing make_outgoing(const records& client, const spec::basic::publish& method,
                                       const spec::basic::properties& properties,
                                       const offered_body& body) {
    if (client.on_publish)
        return observe_and_encode(client, method, properties, body);
    return {outgoing{method, properties, body, client.bodies}, {}};
}

/// The same for a message that was encoded for an earlier publish.
observed_outgoing observe_again(const records& client, outgoing message);

/// Publishes on a channel without confirms, and ends the observation at once.
failure publish_unconfirmed(channel_core& channel, observed_outgoing outbound);
/// The same for a message that `on_publish`, which must be set, has not seen yet.
failure publish_unconfirmed(channel_core& channel, const spec::basic::publish& method,
                            const spec::basic::properties& properties, const offered_body& body);

} // namespace taskwire::detail
