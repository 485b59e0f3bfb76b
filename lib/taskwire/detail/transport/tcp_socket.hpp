#pragma once

#include <concepts>
#include <memory>
#include <optional>
#include <typeinfo>
#include <utility>

#include <asio/basic_stream_socket.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>

#include <taskwire/asio.hpp>

namespace taskwire::detail {

/// An io_context's executor, taken out of the any_io_executor that holds it: calls through the
/// latter cost several times as much.
class context_executor : public asio::io_context::executor_type {
    using base = asio::io_context::executor_type;

  public:
    /// A template, so that no other executor converts to it.
    template <std::same_as<asio::any_io_executor> Any>
    context_executor(const Any& from) : base(*from.template target<base>()) {}

    static bool is_in(const asio::any_io_executor& executor) {
        return executor.target_type() == typeid(base);
    }
};

/// The strand as sockets use it.
///
/// any_io_executor has no room for a strand, and would allocate two of them for each operation. And
/// `strand::execute` allocates what it asks its own any_io_executor for; `dispatch` does not ask.
class strand_entry {
  public:
    strand_entry(const strand& to) : to_(std::make_shared<const ways>(to)) {}
    strand_entry(const strand_entry&) = default; // no moves: Asio copies it
    strand_entry& operator=(const strand_entry&) = default;
    ~strand_entry() = default;

    template <std::invocable Function>
    void execute(Function&& function) const {
        if (const auto& by_context = to_->by_context)
            by_context->dispatch(std::forward<Function>(function), std::allocator<void>{});
        else
            to_->by_any.dispatch(std::forward<Function>(function), std::allocator<void>{});
    }
    asio::execution_context& query(asio::execution::context_t what) const {
        return asio::query(to_->by_any, what);
    }
    /// For an operation that fails at once.
    strand require(asio::execution::blocking_t::never_t what) const {
        return asio::require(to_->by_any, what);
    }
    friend bool operator==(const strand_entry& one, const strand_entry& other) noexcept {
        return one.to_->by_any == other.to_->by_any;
    }

  private:
    /// Both lead to the same strand.
    struct ways {
        explicit ways(const strand& to) : by_any(to) {
            if (context_executor::is_in(to.get_inner_executor()))
                by_context.emplace(to);
        }
        strand by_any;
        std::optional<asio::strand<context_executor>> by_context; ///< nearly always there
    };

    std::shared_ptr<const ways> to_;
};

using tcp_socket = asio::basic_stream_socket<asio::ip::tcp, strand_entry>;

} // namespace taskwire::detail
