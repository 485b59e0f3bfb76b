#include <taskwire/detail/test_broker/memory_stream.hpp>

#include <mutex>
#include <utility>

#include <asio/execution_context.hpp>
#include <asio/steady_timer.hpp>

#include <taskwire/detail/async/callback_host.hpp>
#include <taskwire/detail/test_broker/shared_server.hpp>
#include <taskwire/dial.hpp>

namespace taskwire::detail::test_broker {
namespace {

/// Stops other threads from cancelling the timers of an io_context that is being destroyed. Asio
/// shuts down its newest service first, so create this service after a timer.
class shutdown_guard : public asio::execution_context::service {
  public:
    using key_type = shutdown_guard;
    static inline asio::execution_context::id id;

    explicit shutdown_guard(asio::execution_context& owner) : service(owner) {}

    void cancel(asio::steady_timer& timer) {
        const std::lock_guard lock{mutex_};
        if (!is_shut_down_)
            timer.cancel();
    }

  private:
    void shutdown() override {
        const std::lock_guard lock{mutex_};
        is_shut_down_ = true;
    }

    std::mutex mutex_;
    bool is_shut_down_ = false;
};

/// The client's end of a connection. A write runs the broker on the writer's thread.
///
/// A read waits on a timer that never expires, which the broker cancels. So the io_context owns the
/// handler, as it does for a socket. Posting to the reader's executor instead would take the lock
/// of one blocking client while the writer holds that of another.
///
/// *Thread safety*: the server's lock guards the connection and the timer.
class memory_stream {
  public:
    memory_stream(std::shared_ptr<shared_server> broker, const strand& executor)
        : broker_(std::move(broker)),
          signal_(executor, never),
          guard_(
              asio::use_service<shutdown_guard>(asio::query(executor, asio::execution::context))) {
        broker_->change([this](server& state) { peer_ = state.accept(); });
    }
    ~memory_stream() { close(); }

    template <class Handler>
    void async_read_some(asio::mutable_buffer buffer, Handler handler) {
        const auto executor = asio::get_associated_executor(handler);
        auto finish = [this, buffer, handler = std::move(handler)](asio_error) mutable {
            const auto size = broker_->inspect([&](const server&) {
                return peer_->client.read({static_cast<char*>(buffer.data()), buffer.size()});
            });
            handler(size == 0 ? asio_error{asio::error::eof} : asio_error{}, size);
        };
        broker_->inspect([&](const server&) {
            signal_.async_wait(asio::bind_executor(executor, std::move(finish)));
            if (peer_->client.is_readable())
                signal_.cancel();
            else
                peer_->on_readable = [this] { guard_.cancel(signal_); };
        });
    }

    /// Succeeds also on a lost connection, so that the client first reads what it was sent.
    template <class Handler>
    void async_write_some(std::span<const asio::const_buffer> pieces, Handler handler) {
        std::string bytes(asio::buffer_size(pieces), '\0');
        const auto size = asio::buffer_copy(asio::buffer(bytes), pieces);
        broker_->change([&](server&) { peer_->receive(bytes); });
        const auto executor = asio::get_associated_executor(handler);
        asio::post(executor,
                   [size, handler = std::move(handler)]() mutable { handler(asio_error{}, size); });
    }

    void close() {
        broker_->change([this](server&) { peer_->client.cut(); });
    }

  private:
    std::shared_ptr<shared_server> broker_;
    std::shared_ptr<connection> peer_;
    asio::steady_timer signal_;
    shutdown_guard& guard_;
};

} // namespace

std::function<void(const dial_attempt&)> dial_in_memory(std::shared_ptr<shared_server> broker) {
    return library_dial{[broker = std::move(broker)](const dial_attempt& attempt) {
        attempt.connected(std::make_shared<memory_stream>(broker, attempt.get_executor()));
    }};
}

} // namespace taskwire::detail::test_broker
