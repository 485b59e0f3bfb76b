#pragma once

#include <memory>

#include <asio/any_io_executor.hpp>

namespace taskwire::detail {

/// Counts as outstanding work of an executor, so that its threads stay while they have no job.
///
/// *Lifetimes*: unlike Asio's work guard, it may outlive the executor's context. A thread pool is
/// often destroyed before the client whose idle consumer would use it.
/// *Thread safety*: any thread.
class executor_work {
  public:
    explicit executor_work(const asio::any_io_executor& executor);
    executor_work(const executor_work&) = delete;
    executor_work& operator=(const executor_work&) = delete;
    ~executor_work() { finish(); }

    /// Further calls do nothing.
    void finish();

  private:
    class guard;
    class registry;

    std::shared_ptr<guard> guard_;
};

} // namespace taskwire::detail
