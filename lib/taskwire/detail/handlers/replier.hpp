#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>

#include <taskwire/detail/consuming/consumer_core.hpp>
#include <taskwire/run_options.hpp>

namespace taskwire::detail {

/// The properties that a handler has set. They refer to `answer`.
spec::basic::properties properties_of(const response& answer);

/// The reply that makes a call fail with errc::call_failed and this text.
response error_response(std::string_view text);

/// True for a redelivered request with a direct reply-to. Such a request is settled before its
/// reply is sent, because the previous reply may have closed the connection: RabbitMQ 3.10 closes
/// it for an address that it cannot decode. A direct reply is at-most-once anyway.
/// *Source*: RabbitMQ 3.10, rabbit_direct_reply_to.erl, decode_reply_to_v2.
bool is_repeated_direct_request(const delivery& request);

/// Sends the replies of a consumer's handler, without confirms. A reply that the broker refuses
/// closes the channel, which affects other requests. This class keeps that from happening again and
/// again.
/// *Thread safety*: only on the strand.
class replier : public std::enable_shared_from_this<replier> {
  public:
    explicit replier(std::shared_ptr<consumer_core> consumer) : consumer_(std::move(consumer)) {}

    /// Sends the reply and the settlement on the consumer's channel, so that the broker handles
    /// them in order.
    void reply_and_settle(const delivery& request, response answer,
                          const std::function<void()>& settle);
    /// True for a reply that is larger than any that the broker has accepted so far.
    bool needs_side_channel(const delivery& request, const response& answer) const;
    /// If the broker refuses the reply, only that channel closes.
    void reply_on_side_channel(delivery request, response answer,
                               std::function<void(const delivery&)> settle, callback<> done);
    void on_interrupted();

  private:
    bool settles_first(const delivery& request) const;
    void fail_call(const delivery& request, const failure& refusal);

    std::shared_ptr<consumer_core> consumer_;
    /// The size of the largest reply that the broker has accepted. Any broker is expected to accept
    /// the initial value. Units: bytes.
    std::size_t accepted_size_ = std::size_t{64} * 1024;
    bool suspects_replies_ = false; ///< a reply may have caused the last close of the channel
};

} // namespace taskwire::detail
