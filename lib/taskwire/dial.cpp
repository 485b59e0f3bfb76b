#include <taskwire/dial.hpp>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/co_spawn.hpp>

#include <taskwire/detail/async/completion_queue.hpp>
#include <taskwire/detail/transport/connector.hpp>
#include <taskwire/failure.hpp>

namespace taskwire {
namespace {

/// The answer passes through the attempt's executor, which drops it if the client is gone.
template <class Answer>
void answer_dial(const std::shared_ptr<detail::dial_state>& state, Answer answer) {
    if (state->is_answered.exchange(true))
        return;
    asio::post(state->executor, [state, answer = std::move(answer)]() mutable {
        detail::dispatch_to(state->connection_strand,
                            [state, answer = std::move(answer)]() mutable {
                                if (const auto waiting = state->waiting.lock())
                                    waiting->on_dialled(std::move(answer));
                            });
    });
}

} // namespace

const endpoint& dial_attempt::where() const {
    return state_->where;
}

const strand& dial_attempt::get_executor() const {
    return state_->executor;
}

asio::cancellation_slot dial_attempt::get_cancellation_slot() const {
    return state_->give_up.slot();
}

const strand& dial_attempt::connection_strand() const {
    return state_->connection_strand;
}

void dial_attempt::adopt(asio::ip::tcp::socket::native_handle_type socket) const {
    answer_dial(state_, detail::native_socket{socket});
}

void dial_attempt::adopt(std::shared_ptr<detail::own_stream> stream) const {
    answer_dial(state_, std::move(stream));
}

void dial_attempt::failed(std::error_code why, std::string text) const {
    answer_dial(state_, detail::diagnosis{why ? why : errc::dial_failed, std::move(text)});
}

void dial_attempt::failed(const std::exception_ptr& thrown) const {
    try {
        std::rethrow_exception(thrown);
    } catch (const std::system_error& why) {
        failed(why.code(), why.code().message() == why.what() ? "" : why.what());
#if defined(TASKWIRE_BOOST_ASIO)
    } catch (const detail::asio_exception& why) {
        failed(why.code());
#endif
    } catch (...) {
        failed(errc::dial_failed, detail::what_of(thrown));
    }
}

void detail::spawn_dial(asio::awaitable<void> dialling, const dial_attempt& attempt) {
    const auto on_end = [attempt](const std::exception_ptr& thrown) {
        if (thrown)
            attempt.failed(thrown);
    };
    asio::co_spawn(asio::any_io_executor{attempt.get_executor()}, std::move(dialling),
                   asio::bind_cancellation_slot(attempt.get_cancellation_slot(), on_end));
}

} // namespace taskwire
