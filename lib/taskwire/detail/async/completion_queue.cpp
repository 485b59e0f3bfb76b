#include <taskwire/detail/async/completion_queue.hpp>

#include <ctime>
#include <typeinfo>

#include <taskwire/proto/saturating.hpp>

namespace taskwire::detail {

time_point coarse_now() {
#if defined(__linux__)
    std::timespec now{};
    clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    return time_point{std::chrono::seconds{now.tv_sec} + std::chrono::nanoseconds{now.tv_nsec}};
#else
    using tick = std::chrono::duration<std::int64_t, std::ratio<1, 250>>; // as Debian's kernel has
    return std::chrono::floor<tick>(now());
#endif
}

time_point deadline_after(std::chrono::milliseconds time) {
    return proto::saturating_add(now(), time);
}

/// The type is compared first: Asio 1.22's `target` casts without looking.
bool is_same(const asio::any_io_executor& one, const strand& other) {
    return one.target_type() == typeid(strand) && *one.target<strand>() == other;
}

void dispatch_to(const strand& home, strand_call call) {
    asio::dispatch(home, std::move(call));
}

void post_to(const strand& home, strand_call call) {
    asio::post(home, std::move(call));
}

std::shared_ptr<completion_queue> completion_queue::on(const asio::any_io_executor& executor) {
    if (executor.target_type() == typeid(strand))
        return std::make_shared<completion_queue>(*executor.target<strand>());
    return std::make_shared<completion_queue>(asio::make_strand(executor));
}

/// The posted call. When the io_context destroys it uncalled, it drops all due handlers: they own
/// handles, and these own the queue.
class completion_queue::runner {
  public:
    explicit runner(std::shared_ptr<completion_queue> of) : queue_(std::move(of)) {}
    runner(runner&&) = default;
    runner(const runner&) = delete;
    runner& operator=(const runner&) = delete;
    ~runner() {
        if (!queue_)
            return;
        queue_->posted_ = false;
        const auto dropped = std::exchange(queue_->handlers_, {});
    }

    void operator()() {
        const auto queue = std::exchange(queue_, nullptr);
        queue->posted_ = false;
        const turn begun{*queue};
        queue->run();
    }

  private:
    std::shared_ptr<completion_queue> queue_;
};

/// A handler stays in its place during the call, since new ones go to the other ring.
void completion_queue::run() {
    constexpr unsigned calls_per_look = 8; // at the clock
    struct dropping {
        handler_ring& from;
        ~dropping() { from.drop_front(); }
    };
    for (unsigned calls = 1; !is_empty(); ++calls) {
        if (called_->empty())
            std::swap(called_, due_);
        {
            const dropping after{*called_};
            if (auto& next = called_->front()) // else there was no memory for it
                next.call_in_place();
        }
        if (calls % calls_per_look == 0 && !may_go_on())
            return;
    }
}

void completion_queue::post() {
    posted_ = true;
    asio::post(strand_, runner{shared_from_this()});
}

} // namespace taskwire::detail
