#pragma once

#include <exception>
#include <memory>
#include <string>
#include <utility>

#include <taskwire/detail/async/records.hpp>
#include <taskwire/observer.hpp>

namespace taskwire::detail {

/// Shows the calls of one consumer's handler to the client's observer, if there is one.
///
/// *Lifetimes*: copies are cheap, and may outlive the client and its io_context.
/// *Thread safety*: may be used from any thread.
class handler_observer {
  public:
    handler_observer() = default;
    handler_observer(const records& client, const std::string& queue)
        : source_(client.on_handler ? std::make_shared<source>(source{client.on_handler, queue})
                                    : nullptr) {}

    /// Call it on the handler's thread, and then `end` of its result.
    handler_observation begin(delivery_span deliveries, bool is_coroutine) const {
        if (!source_)
            return {};
        try {
            return (*source_->on_handler)({deliveries, source_->queue, is_coroutine});
        } catch (...) {
            report_observer_exception();
        }
        return {};
    }

    /// Calls a function that runs the handler, and passes its exception on. That function may
    /// destroy the deliveries and this object.
    template <class Function>
    void call(delivery_span deliveries, const Function& function) const {
        if (!source_)
            return function();
        auto observation = begin(deliveries, /*is_coroutine=*/false);
        try {
            function();
        } catch (...) {
            if (const auto thrown = std::current_exception()) // null for `pthread_cancel`
                observation.end(thrown);
            throw;
        }
        observation.end(nullptr);
    }

  private:
    struct source {
        decltype(records::on_handler) on_handler;
        std::string queue;
    };

    std::shared_ptr<const source> source_;
};

} // namespace taskwire::detail
