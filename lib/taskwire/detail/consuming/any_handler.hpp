#pragma once

#include <memory>
#include <type_traits>

#include <taskwire/detail/async/initiate.hpp>
#include <taskwire/detail/consuming/executor_work.hpp>
#include <taskwire/message.hpp>
#include <taskwire/run_options.hpp>

namespace taskwire::detail {

template <class Result>
struct awaited : std::type_identity<Result> {};
template <class Result>
struct awaited<asio::awaitable<Result>> : std::type_identity<Result> {};

/// GCC 12 destroys the captures of a lambda twice when that is written inside a co_await operand.
#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 13
template <class Handler>
inline constexpr bool survives_co_await = std::is_trivially_destructible_v<Handler>;
#else
template <class Handler>
inline constexpr bool survives_co_await = true;
#endif

/// A handler of `consumer::run` of any type: a function or a coroutine, with or without a reply.
/// Copies share the program's object.
class any_handler {
  public:
    template <class Handler>
    any_handler(Handler handler, const strand& home)
        : call_(&call<Handler>), replies_(!std::is_void_v<value_of<Handler>>) {
        if constexpr (!returns_awaitable<Handler>)
            invoke_ = &invoke<Handler>;
        if constexpr (!unbound<Handler>)
            if (!is_at_home(handler, home))
                executor_ = asio::get_associated_executor(handler, home);
        if (executor_)
            work_ = std::make_shared<executor_work>(executor_);
        target_ = std::make_shared<Handler>(std::move(handler));
    }

    asio::awaitable<void> operator()(const delivery& task, response& answer) const {
        return call_(target_.get(), task, answer);
    }
    /// The same without a coroutine, for a handler that is none.
    void call_function(const delivery& task, response& answer) const {
        invoke_(target_.get(), task, answer);
    }
    bool replies() const { return replies_; }
    bool is_coroutine() const { return invoke_ == nullptr; }
    /// Where it must run; empty: on the strand.
    const asio::any_io_executor& executor() const { return executor_; }
    /// Keeps that executor running from the call of `run` on; null on the strand.
    const std::shared_ptr<executor_work>& work() const { return work_; }

  private:
    template <class Handler>
    using result_of = std::invoke_result_t<Handler&, const delivery&>;
    template <class Handler>
    using value_of = typename awaited<result_of<Handler>>::type;
    template <class Handler>
    static constexpr bool returns_awaitable = !std::same_as<value_of<Handler>, result_of<Handler>>;

    template <class Handler>
    static asio::awaitable<void> call(void* target, const delivery& task,
                                      [[maybe_unused]] response& answer) {
        using value = value_of<Handler>;
        static_assert(std::is_void_v<value> || std::constructible_from<response, value>,
                      "a handler returns nothing, a std::string or a taskwire::response");
        [[maybe_unused]] auto& handler = *static_cast<Handler*>(target);
        if constexpr (returns_awaitable<Handler> && std::is_void_v<value>) {
            co_await handler(task);
        } else if constexpr (returns_awaitable<Handler>) {
            auto result = co_await handler(task);
            answer = response{std::move(result)};
        } else {
            invoke<Handler>(target, task, answer);
        }
        co_return;
    }

    template <class Handler>
    static void invoke(void* target, const delivery& task, [[maybe_unused]] response& answer) {
        auto& handler = *static_cast<Handler*>(target);
        if constexpr (std::is_void_v<result_of<Handler>>)
            handler(task);
        else
            answer = response{handler(task)};
    }

    std::shared_ptr<void> target_;
    asio::awaitable<void> (*call_)(void*, const delivery&, response&);
    void (*invoke_)(void*, const delivery&, response&) = nullptr;
    asio::any_io_executor executor_;
    std::shared_ptr<executor_work> work_;
    bool replies_;
};

} // namespace taskwire::detail
