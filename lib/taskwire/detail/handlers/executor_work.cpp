#include <taskwire/detail/handlers/executor_work.hpp>

#include <mutex>
#include <vector>

#include <asio/execution_context.hpp>
#include <asio/prefer.hpp>
#include <asio/query.hpp>

namespace taskwire::detail {

class executor_work::guard {
  public:
    explicit guard(const asio::any_io_executor& executor)
        : tracked_(asio::prefer(executor, asio::execution::outstanding_work.tracked)) {}

    void reset() {
        const std::lock_guard lock{mutex_};
        tracked_ = nullptr;
    }

  private:
    std::mutex mutex_;
    asio::any_io_executor tracked_;
};

/// Resets the guards of an execution context before the context is destroyed.
class executor_work::registry : public asio::execution_context::service {
  public:
    using key_type = registry;
    static inline asio::execution_context::id id;

    explicit registry(asio::execution_context& context) : service(context) {}

    void add(std::weak_ptr<guard> added) {
        const std::lock_guard lock{mutex_};
        std::erase_if(guards_, [](const auto& each) { return each.expired(); });
        guards_.push_back(std::move(added));
    }

  private:
    void shutdown() override {
        const std::lock_guard lock{mutex_};
        for (const auto& each : guards_)
            if (const auto alive = each.lock())
                alive->reset();
    }

    std::mutex mutex_;
    std::vector<std::weak_ptr<guard>> guards_;
};

executor_work::executor_work(const asio::any_io_executor& executor)
    : guard_(std::make_shared<guard>(executor)) {
    asio::use_service<registry>(asio::query(executor, asio::execution::context)).add(guard_);
}

void executor_work::finish() {
    guard_->reset();
}

} // namespace taskwire::detail
