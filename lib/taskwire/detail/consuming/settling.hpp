#pragma once

#include <utility>

#include <taskwire/asio.hpp>
#include <taskwire/message.hpp>

namespace taskwire::detail {

/// The acknowledgements of a public handle, whose `settle` sends them. Each completes with
/// (settle_result): it never settles another delivery, nor one that the broker has taken back.
template <class Handle>
class settling {
  public:
    template <class Token = asio::use_awaitable_t<>>
    auto ack(delivery_id which, Token&& token = {}) const {
        return settle(which, spec::basic::ack{which.delivery_tag}, std::forward<Token>(token));
    }
    /// Requeues a delivery, or else drops or dead-letters it. A requeue counts against the delivery
    /// limit of a quorum queue (20) on RabbitMQ 4.0 to 4.2; from 4.3 on only `reject` does.
    template <class Token = asio::use_awaitable_t<>>
    auto nack(delivery_id which, bool requeue, Token&& token = {}) const {
        return settle(which, spec::basic::nack{which.delivery_tag, false, requeue},
                      std::forward<Token>(token));
    }
    template <class Token = asio::use_awaitable_t<>>
    auto reject(delivery_id which, bool requeue, Token&& token = {}) const {
        return settle(which, spec::basic::reject{which.delivery_tag, requeue},
                      std::forward<Token>(token));
    }

  private:
    friend Handle;
    settling() = default;

    template <class Method, class Token>
    auto settle(delivery_id which, const Method& method, Token&& token) const {
        return static_cast<const Handle&>(*this).settle(which, method, std::forward<Token>(token));
    }
};

} // namespace taskwire::detail
