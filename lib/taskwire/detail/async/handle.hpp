#pragma once

#include <memory>
#include <utility>

#include <taskwire/asio.hpp>
#include <taskwire/detail/async/process.hpp>

namespace taskwire::detail {

/// The base of public handles on a core: a session, a channel, a publisher, … When the last copy is
/// gone, `release(held)` runs on the core's strand and closes it in the background. `held` is the
/// guard of the handle above it, for example its connection's, to be kept until it has ended.
template <class Core>
class handle {
  public:
    handle() = default;
    explicit handle(std::shared_ptr<Core> of, std::shared_ptr<void> above = {})
        : core_(std::move(of)),
          guard_(nullptr, [weak = std::weak_ptr{core_}, held = std::move(above),
                           origin = process_mark{}](std::nullptr_t) {
              if (auto strong = weak.lock(); strong && !origin.is_inherited())
                  asio::post(strong->get_strand(), [strong, held] { strong->release(held); });
          }) {
        process_mark::watch_forks();
    }
    handle(const handle&) = default;
    handle(handle&&) noexcept = default;
    /// The old guard must go before its core, or it finds nothing to release.
    handle& operator=(handle other) noexcept {
        core_.swap(other.core_);
        guard_.swap(other.guard_);
        origin_ = other.origin_;
        return *this;
    }
    ~handle() = default;

    /// Throws if the handle is empty, or was inherited through fork.
    const std::shared_ptr<Core>& core() const {
        if (!core_ || origin_.is_inherited()) [[unlikely]]
            throw_unusable_handle(!core_);
        return core_;
    }
    /// Keeps the core open; shared by all copies and by handles on what depends on it.
    const std::shared_ptr<void>& guard() const { return guard_; }
    explicit operator bool() const { return core_ != nullptr; }

  private:
    std::shared_ptr<Core> core_;
    std::shared_ptr<void> guard_;
    process_mark origin_;
};

} // namespace taskwire::detail
