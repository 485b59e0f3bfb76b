#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <string_view>
#include <vector>

#include <asio/cancellation_signal.hpp>
#include <asio/io_context.hpp>

#include <taskwire/client.hpp>
#include <taskwire/rpc_client.hpp>

#include <simulation/basics.hpp>

namespace taskwire::test {

/// An operation of the library that was begun.
struct begun {
    std::string_view name;
    std::uint64_t inside = 0; ///< decides what its handler calls
    bool is_cancellable = false;
    bool is_completed = false;
    bool ends_when_cancelled = true; ///< a cancelled `run` drains first
    asio::cancellation_signal signal{};
};

/// One `consumer::run`.
struct running {
    consumer from;
    std::size_t handler_count = 0; ///< that run now
    bool has_ended = false;        ///< no handler may start
};

/// Calls the library's public functions in an order that a seed decides, also from inside of
/// completion handlers, and keeps a record of what was begun.
///
/// *Lifetimes*: outlives the io_context, whose handlers refer to it.
class random_user {
  public:
    random_user(asio::io_context& io, std::uint16_t port, std::uint64_t seed, bool tracing);

    /// Calls one function, or one after the other on the strand of a connection.
    void act();
    /// Drops all handles. Handlers call nothing more.
    void leave();

    /// *Errors*: throws `simulation::failure` if a cancelled operation is still waited for.
    void check_cancelled();
    /// *Errors*: throws `simulation::failure` if an operation was not completed.
    void check_all_completed() const;
    const simulation::transcript& log() const { return log_; }
    std::size_t begun_count() const { return begun_.size(); }

  private:
    template <class Keep>
    struct completion;
    struct choice;
    static const std::array<choice, 46> choices;
    template <class Handle>
    using handles = std::array<Handle, 3>;

    void call(std::uint64_t seed, std::string_view from);
    template <class Keep>
    completion<Keep> done(std::string_view name, Keep keep);
    auto done(std::string_view name);
    void complete(begun& which);
    template <class Handle>
    Handle* pick(handles<Handle>& from);
    template <class Handle>
    auto keep_in(handles<Handle>& place);

    void connect();
    void open_client();
    void open_channel();
    void open_channel_of_client();
    void open_publisher();
    void open_publisher_of_client();
    void open_consumer();
    void open_consumer_of_client();
    void declare();
    void declare_through_client();
    void get();
    void publish_unconfirmed();
    void close_channel();
    void publish();
    void publish_again();
    void ready();
    void drain();
    void close_publisher();
    void next();
    void next_within();
    void settle();
    void pause_consumer();
    void resume_consumer();
    void stop_consumer();
    void close_consumer();
    void set_prefetch();
    void run_consumer();
    asio::awaitable<std::string> handle(std::shared_ptr<running> of);
    void drain_consumer();
    void open_rpc_client();
    void open_rpc_client_of_client();
    void call_server();
    void close_rpc_client();
    void drop_rpc_client();
    void close_connection();
    void wait_connection_closed();
    void close_client();
    void wait_client_closed();
    void reconnect_now();
    void update_secret();
    void cancel_one();
    void drop_connection();
    void drop_client();
    void drop_channel();
    void drop_publisher();
    void drop_consumer();
    void copy_handle();

    connect_options draw_connect_options();
    publisher_options draw_publisher_options();
    consumer_options draw_consumer_options();

    asio::io_context& io_;
    std::uint16_t port_;
    simulation::dice plan_; ///< of calls from outside
    simulation::dice roll_; ///< of the present call
    simulation::transcript log_;
    asio::any_io_executor executor_; ///< of new connections: the io_context's, or one strand
    bool has_left_ = false;

    handles<connection> connections_;
    handles<client> clients_;
    handles<channel> channels_;
    handles<publisher> publishers_;
    handles<consumer> consumers_;
    handles<rpc_client> rpc_clients_;
    std::vector<std::shared_ptr<running>> runs_;
    const char* violation_ = nullptr; ///< seen where an exception would be caught
    std::deque<delivery_id> deliveries_;
    std::deque<publish_outcome> unconfirmed_;
    std::vector<std::shared_ptr<begun>> begun_;
    std::vector<std::shared_ptr<begun>> cancelled_; ///< since the last check
};

} // namespace taskwire::test
