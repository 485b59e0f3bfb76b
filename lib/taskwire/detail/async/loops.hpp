#pragma once

#include <memory>
#include <utility>

namespace taskwire::detail {

/// Shared by the handlers of a core's loops, and destroyed with the last of them: at the core's
/// end, or with the io_context. `abandon()` then drops the handlers that still wait for the core,
/// uncalled: they own handles, and these own the core.
/// *Thread safety*: only on the core's strand.
template <class Core>
class loops {
  public:
    /// The pointer to the core that a handler of its loops holds.
    std::shared_ptr<Core> hold(Core& core) {
        auto shared = guard_.lock();
        if (!shared) {
            shared = std::make_shared<guard>(core.shared_from_this());
            guard_ = shared;
        }
        return {std::move(shared), &core};
    }

  private:
    class guard {
      public:
        explicit guard(std::shared_ptr<Core> of) : owner_(std::move(of)) {}
        guard(const guard&) = delete;
        guard& operator=(const guard&) = delete;
        ~guard() { owner_->abandon(); }

      private:
        std::shared_ptr<Core> owner_;
    };

    std::weak_ptr<guard> guard_;
};

} // namespace taskwire::detail
