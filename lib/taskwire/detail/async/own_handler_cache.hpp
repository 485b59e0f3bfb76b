#pragma once

#include <optional>

#include <asio/io_context.hpp>

namespace taskwire::detail {

/// Asio recycles the memory of handlers in a cache of the io_context that runs the current thread.
/// If a program makes a blocking call from a handler of another Asio version, that cache has
/// another layout. While this object exists, the thread uses a cache of our version. *Source*:
/// Asio, detail/thread_info_base.hpp.
class own_handler_cache : asio::detail::thread_context {
  public:
    own_handler_cache() {
        if (top_of_thread_call_stack() != nullptr)
            entry_.emplace(static_cast<thread_context*>(this), cache_.emplace());
    }

  private:
    std::optional<asio::detail::thread_info_base> cache_;
    std::optional<thread_call_stack::context> entry_;
};

} // namespace taskwire::detail
