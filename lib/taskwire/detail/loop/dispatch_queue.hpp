#pragma once

#include <array>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <stop_token>

#include <taskwire/detail/async/callback.hpp>
#include <taskwire/types.hpp>

namespace taskwire::detail {

/// The jobs that wait for the thread of a program's event loop, and the means to wake that loop.
///
/// It also owns the program's callbacks. The client's thread sees only keys, so the callbacks are
/// called and destroyed on the loop's thread, however long the client's thread lives.
/// *Thread safety*: `run`, `get`, `take` and `close` on the loop's thread; all else from any.
class dispatch_queue {
    using object_list = std::list<std::shared_ptr<void>>;

  public:
    /// With more notifications waiting, the oldest one is dropped.
    static constexpr std::size_t notification_count_max = 10'000;

    /// Refers to an object that was passed to `keep`. Only jobs may use the key.
    template <class T>
    struct key {
        object_list::iterator position;
    };

    explicit dispatch_queue(std::function<void()> on_wake);
    dispatch_queue(const dispatch_queue&) = delete;
    dispatch_queue& operator=(const dispatch_queue&) = delete;
    ~dispatch_queue();

    int descriptor() const { return pipe_[0]; }

    /// Owns an object until `take` or `close`.
    template <class T>
    key<T> keep(T object) {
        auto owner = std::make_shared<T>(std::move(object));
        const std::lock_guard locked{mutex_};
        return {objects_.insert(objects_.end(), std::move(owner))};
    }
    /// Returns a shared pointer, because a callback can cause `close` while it is running.
    template <class T>
    static std::shared_ptr<T> get(key<T> object) {
        return std::static_pointer_cast<T>(*object.position);
    }
    template <class T>
    std::shared_ptr<T> take(key<T> object) {
        auto owner = get(object);
        const std::lock_guard locked{mutex_};
        objects_.erase(object.position);
        return owner;
    }

    /// Queues a job without waking the loop. After `close` it drops the job and returns false.
    bool post(callback<> job) { return add({std::move(job), false}); }
    /// Queues a job that only informs the program, and may be dropped if too many are waiting.
    void post_notification(callback<> job) { add({std::move(job), true}); }
    /// True if jobs wait, and the loop is not running them.
    bool is_due();
    /// Wakes the loop if jobs are due. Further calls do nothing until the next `run`.
    void wake();
    /// For a loop that watches no descriptor: waits until jobs are due. False if the deadline has
    /// passed, after a stop, and after `close`.
    bool wait(time_point deadline, const std::stop_token& token);
    /// True while a thread is in `run`.
    bool is_running();

    /// Runs jobs in order until a limit is reached. Does nothing inside a job.
    void run(std::size_t count_max, std::chrono::milliseconds time_max);
    /// Destroys all jobs and objects. `on_wake` is not called afterwards.
    void close();

  private:
    enum class loop_state { asleep, woken, running };
    struct entry {
        callback<> job;
        bool is_notification = false;
    };

    bool add(entry added);
    callback<> next_job();
    loop_state exchange_state(loop_state next);

    std::array<int, 2> pipe_{-1, -1};
    std::mutex wake_mutex_; ///< held while `on_wake_` runs
    std::function<void()> on_wake_;

    std::mutex mutex_;
    std::condition_variable woken_;
    std::deque<entry> jobs_;
    std::size_t notification_count_ = 0;
    object_list objects_;
    loop_state state_ = loop_state::asleep;
    bool is_closed_ = false;
};

} // namespace taskwire::detail
