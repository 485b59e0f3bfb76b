#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>

#include <taskwire/connect_options.hpp>
#include <taskwire/counters.hpp>
#include <taskwire/detail/async/body_pool.hpp>
#include <taskwire/detail/async/unread_failures.hpp>
#include <taskwire/log.hpp>
#include <taskwire/observer.hpp>
#include <taskwire/proto/flush_wait.hpp>

namespace taskwire::detail {

class completion_queue;
class delivery_hold;
struct pending_copies;
class session;

/// Stores the names of recently declared queues, so that a view of such a name stays valid after
/// the queue.declare-ok is destroyed.
///
/// A name is kept until at least `count` other names have been added. At most twice `count` names
/// are stored.
class kept_names {
  public:
    void set_count(std::size_t count) { count_ = count; }
    std::shared_ptr<const std::string> keep(std::string_view name);

  private:
    using generation = std::unordered_map<std::string_view, std::shared_ptr<const std::string>>;

    std::size_t count_ = 0;
    generation young_;
    generation old_;
};

/// The state of the present connection, for health checks.
///
/// *Thread safety*: sessions write it on the strand, and any thread may read it.
struct connection_status {
    std::atomic<bool> is_connected = false;
    std::atomic<bool> is_blocked = false;
    std::atomic<bool> has_made_copies = false; ///< for a failed queue, on any connection
};

/// The state that all sessions of a client share, and that survives a reconnect. The cores of
/// publishers, consumers and channels write to it.
///
/// *Thread safety*: only on the strand, except for `status`, `bodies` and the observer.
struct records {
    void configure(const connect_options& options) {
        names.set_count(options.queue_names_kept);
        bodies = body_pool{options.spare_bytes_max};
        on_log = options.on_log;
        flush_timeout = options.flush_timeout;
        saves_at_delivery_limit = options.save_at_delivery_limit;
        postpones_early_tasks = options.postpone_early_tasks;
    }
    /// Call it before the client has a handle.
    void set_observer(observer hooks) {
        on_publish = std::move(hooks.on_publish);
        if (hooks.on_handler)
            on_handler = std::make_shared<decltype(hooks.on_handler)>(std::move(hooks.on_handler));
    }

    counters counted; ///< without the "at present" counters, which the session supplies
    kept_names names;
    body_pool bodies;
    std::set<std::string> warned_queues; ///< already warned that a close costs attempts
    log_callback on_log;
    decltype(observer::on_publish) on_publish;
    std::shared_ptr<const decltype(observer::on_handler)> on_handler; ///< null if it is empty
    std::string who; ///< names the present connection in the log
    std::chrono::milliseconds flush_timeout{};
    std::size_t flush_count = 0;                       ///< of flushes in progress
    time_point flushed_at{};                           ///< when the last one ended
    std::optional<proto::shared_flush_time> stop_time; ///< since `request_stop`
    unread_failures unread;
    bool saves_at_delivery_limit = true;
    bool postpones_early_tasks = true;
    std::shared_ptr<delivery_hold> hold;  ///< see `delivery_hold::of`
    std::weak_ptr<pending_copies> copies; ///< empty until a message has to be saved
    /// Creates the second session on which the copies are published. That session has its own
    /// completion queue. The function is empty for a plain connection.
    std::function<std::shared_ptr<session>()> make_second_session;
    const std::shared_ptr<connection_status> status = std::make_shared<connection_status>();
};

/// Queues a line for `on_log`, if that is set. `part` names the part of the connection that the
/// line is about, such as "channel 3".
void log(completion_queue& queue, log_level level, std::string_view what,
         std::string_view part = {});
/// Like `log`, for cases in which a message may be lost: without `on_log`, the line goes to stderr.
void log_or_print(completion_queue& queue, log_level level, std::string_view text,
                  std::string_view part);

/// A misspelled parameter of a URI would silently leave its default in force.
void warn_of_unknown_parameters(completion_queue& queue, const connect_options& options);

} // namespace taskwire::detail
