#pragma once

#include <taskwire/detail/blocking/blocking_member.hpp>
#include <taskwire/detail/handlers/handler_driver.hpp>
#include <taskwire/detail/rpc/rpc_core.hpp>

/// The states of the handles that a blocking client opens.
namespace taskwire::blocking {

struct publisher::state : detail::blocking_member<detail::publisher_core> {
    using blocking_member::blocking_member;
};

struct consumer::state : detail::blocking_member<detail::consumer_core> {
    using blocking_member::blocking_member;
    ~state() {
        const detail::shared_loop::visit locked{context->loop};
        handlers = nullptr;
    }

    /// Counts a settlement. Its write may be delayed only while further deliveries are buffered.
    /// Otherwise the broker may be waiting for it before it delivers more.
    bool may_delay_settlement() {
        return !completes_half(core().options().prefetch_count) && core().has_ready();
    }

    template <class Method>
    static settle_result settle(const std::shared_ptr<state>& self, delivery_id message,
                                const Method& method) {
        detail::blocking_call call{self};
        if (self->may_delay_settlement())
            call.linger();
        return self->core().settle(message.channel, method);
    }

    /// True if the remaining deliveries are handed over even after a stop request. The broker does
    /// not deliver `no_ack` messages again, so a stop would otherwise lose them.
    bool ignores_stop() const {
        return core().options().no_ack && (is_cancelled || core().has_ended());
    }

    /// True if the consumer's end is one that the program has asked for.
    bool was_ended_by_program() const {
        return is_closed || detail::is_orderly(core().ended(), *core().channel());
    }

    publish_outcome publish_reply(std::string_view address,
                                  const spec::basic::properties& properties, body_view body,
                                  const timeout& within);

    bool is_cancelled = false;
    bool is_closed = false;                           ///< `close` was called
    std::shared_ptr<detail::handler_driver> handlers; ///< created by the first `run`
    blocking::client owner;
    std::vector<publisher> idle_publishers; ///< for replies; guarded by the loop's lock
};

struct rpc_client::state : detail::blocking_member<detail::rpc_core> {
    using blocking_member::blocking_member;
};

} // namespace taskwire::blocking
