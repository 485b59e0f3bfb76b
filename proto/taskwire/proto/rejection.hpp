#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include <taskwire/proto/event.hpp>
#include <taskwire/proto/message_head.hpp>

/// A broker *rejects* a published message by closing the channel. It discards that message and all
/// later ones, and drops the outstanding confirms of earlier ones. It does not say which message it
/// has rejected.
namespace taskwire::proto {

/// Did the broker reject a message before routing it? It checks the exchange (404), the permissions
/// (403) and the properties (406) first. An expired token or a failed authorization backend is no
/// fault of the message.
/// Source: RabbitMQ 3.10 to 4.3, rabbit_channel.erl, handle_method of basic.publish.
bool is_rejection(const close_reason& why);

namespace detail {

/// What the reason for a closed channel or a lost connection says about the messages in flight.
struct loss_verdict {
    /// Which of them the broker blames.
    enum class blamed {
        nobody,
        immediate, ///< the messages with the flag `immediate`, which brokers no longer support
        too_large, ///< the messages above the broker's size limit
        rejected,  ///< one of them, which would be rejected again: see `is_rejection`
        unclear,   ///< a message or the channel; sending again would not reveal which
    };

    blamed whom = blamed::nobody;
    std::size_t size_max = 0; ///< of a body that the broker accepts
    bool names_publish = false;

    bool blames(std::size_t size, bool is_immediate) const {
        return (whom == blamed::immediate && is_immediate) ||
               (whom == blamed::too_large && size > size_max);
    }
};

/// The one place that decides which losses a message has caused.
loss_verdict judge_loss(const close_reason& why, bool is_connection_lost);

} // namespace detail

/// The names in the broker's text for a rejection: an exchange, a routing key in a topic exchange,
/// a `user_id` or an `expiration`. A truncated or ambiguous text yields no names.
///
/// *Lifetimes*: a view of the reason.
class rejected_names {
  public:
    explicit rejected_names(const close_reason& why);

    /// Would the broker reject this message for the same reason?
    bool match(const message_head& message) const;

  private:
    std::optional<std::string_view> exchange_;
    std::optional<std::string_view> routing_key_;
    std::optional<std::string_view> user_id_;
    std::optional<std::string_view> expiration_;
};

} // namespace taskwire::proto
