#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/async/completion_queue.hpp>
#include <taskwire/detail/async/completions.hpp>
#include <taskwire/detail/async/pending_copies.hpp>
#include <taskwire/detail/task_format/message_id.hpp>
#include <taskwire/detail/task_format/queue_plan.hpp>
#include <taskwire/detail/task_format/task_copy.hpp>
#include <taskwire/proto/growing_pause.hpp>
#include <taskwire/publish_outcome.hpp>

namespace taskwire::detail {

class delivery_saver;

/// Where a message is copied to, and how.
struct copy_order {
    task_format::planned_queue target;
    /// If true, the target must have exactly the planned arguments. If false, any existing queue of
    /// that name is used.
    bool needs_planned_arguments = false;
    std::function<task_format::task_copy(const spec::basic::properties&, std::string_view id,
                                         std::string_view login)>
        make_copy;
};

/// Publishes copies to failed and retry queues as the worker does, for all consumers of a client or
/// of a plain connection. It declares a queue that is missing.
///
/// A client publishes its copies on a second connection, because a resource alarm blocks a
/// connection that publishes, including that connection's acknowledgements. The second connection
/// exists only while it is needed. If it cannot be opened, a copy uses the connection on which its
/// original was delivered.
/// *Lifetimes*: kept alive by its users, and by its timer while it has a connection.
/// *Thread safety*: only on the strand.
class copy_writer final : public pending_copies, public std::enable_shared_from_this<copy_writer> {
  public:
    /// Returns the writer of the client or connection that owns `queue`, and creates it if
    /// necessary.
    static std::shared_ptr<copy_writer> shared_by(completion_queue& queue);
    explicit copy_writer(completion_queue& queue);

    /// Registers a saver. `flush` and `give_up` call all savers before the writer disconnects.
    void add_user(std::weak_ptr<delivery_saver> user);
    /// Calls back, outside of any transition, when the copy is confirmed or cannot be made.
    /// `origin` has delivered the message.
    void write(std::shared_ptr<const delivery> message, std::shared_ptr<session> origin,
               copy_order order, close_callback done);

  private:
    struct job {
        std::shared_ptr<const delivery> message;
        std::shared_ptr<session> origin;
        copy_order order;
        close_callback done;
        time_point deadline;
        std::optional<task_format::task_copy> copy{};
        unsigned retry_count = 0;

        const std::string& target() const { return order.target.name(); }
    };
    struct refusal {
        failure fault;
        time_point expires_at;
    };
    using job_ptr = std::shared_ptr<job>;

    template <class Function>
    auto on_step_end(const Function& next);
    void advance();
    void connect();
    void on_connect_failed(const failure& fault);
    void check_queue(const std::string& queue);
    void declare_queue(const copy_order& order);
    void open_publisher_for(const std::string& queue);
    void on_step_failed(const failure& fault);
    void publish(publisher_core& publisher, const job_ptr& next);
    void on_outcome(const job_ptr& sent, const publish_outcome& outcome);
    void finish(const job_ptr& ended, const failure& fault);
    void finish_first(const failure& fault);
    void flush_and_disconnect(callback<> done);
    void give_up_and_disconnect();
    void disconnect(callback<> done);
    void disconnect_when_idle();

    std::shared_ptr<completion_queue> queue_;
    std::vector<std::weak_ptr<delivery_saver>> users_;
    std::shared_ptr<session> session_;
    bool owns_session_ = false;
    std::map<std::string, std::shared_ptr<publisher_core>> publishers_; ///< by target
    std::map<std::string, refusal> refusals_; ///< the last one of each target
    std::deque<job_ptr> waiting_;
    std::size_t unconfirmed_count_ = 0;
    bool is_preparing_ = false; ///< setting up a connection or publisher for the first job
    bool has_ended_ = false;
    asio::steady_timer timer_; ///< until the next attempt to connect, or the next idle check
    proto::growing_pause pause_{std::chrono::milliseconds{100}, std::chrono::seconds{5}};
    task_format::uuid_source uuids_;
};

} // namespace taskwire::detail
