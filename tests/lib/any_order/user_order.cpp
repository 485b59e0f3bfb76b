#include "user.hpp"

#include <string>
#include <utility>

#include <asio/post.hpp>

/// Which function is called next, and what must become of it.
namespace taskwire::test {

using simulation::dice;

void random_user::complete(begun& which) {
    simulation::check(!which.is_completed, "a handler is called once");
    which.is_completed = true;
    if (log_.printing())
        log_.print({}, "completed", which.name);
    if (which.inside != 0 && !has_left_)
        call(which.inside, "inside");
}

void random_user::check_cancelled() {
    for (const auto& each : std::exchange(cancelled_, {}))
        if (!each->is_completed && each->ends_when_cancelled)
            throw simulation::failure{"cancelled, but not completed: " + std::string{each->name}};
}

void random_user::check_all_completed() const {
    simulation::check(violation_ == nullptr, violation_);
    for (const auto& each : begun_)
        if (!each->is_completed)
            throw simulation::failure{"never completed: " + std::string{each->name}};
}

struct random_user::choice {
    std::string_view name;
    void (random_user::*call)();
    unsigned weight;
};

const std::array<random_user::choice, 46> random_user::choices{{
    {"connect", &random_user::connect, 2},
    {"open client", &random_user::open_client, 2},
    {"open channel", &random_user::open_channel, 4},
    {"open channel of client", &random_user::open_channel_of_client, 2},
    {"open publisher", &random_user::open_publisher, 4},
    {"open publisher of client", &random_user::open_publisher_of_client, 6},
    {"open consumer", &random_user::open_consumer, 4},
    {"open consumer of client", &random_user::open_consumer_of_client, 6},
    {"declare", &random_user::declare, 3},
    {"declare through client", &random_user::declare_through_client, 3},
    {"get", &random_user::get, 3},
    {"publish unconfirmed", &random_user::publish_unconfirmed, 3},
    {"close channel", &random_user::close_channel, 1},
    {"publish", &random_user::publish, 30},
    {"publish again", &random_user::publish_again, 5},
    {"ready", &random_user::ready, 5},
    {"drain", &random_user::drain, 3},
    {"close publisher", &random_user::close_publisher, 4},
    {"next", &random_user::next, 12},
    {"next within", &random_user::next_within, 8},
    {"settle", &random_user::settle, 12},
    {"pause consumer", &random_user::pause_consumer, 3},
    {"resume consumer", &random_user::resume_consumer, 4},
    {"stop consumer", &random_user::stop_consumer, 2},
    {"close consumer", &random_user::close_consumer, 2},
    {"set prefetch", &random_user::set_prefetch, 4},
    {"run consumer", &random_user::run_consumer, 10},
    {"drain consumer", &random_user::drain_consumer, 3},
    {"open rpc client", &random_user::open_rpc_client, 1},
    {"open rpc client of client", &random_user::open_rpc_client_of_client, 2},
    {"call server", &random_user::call_server, 8},
    {"close rpc client", &random_user::close_rpc_client, 1},
    {"drop rpc client", &random_user::drop_rpc_client, 1},
    {"close connection", &random_user::close_connection, 1},
    {"wait connection closed", &random_user::wait_connection_closed, 1},
    {"close client", &random_user::close_client, 1},
    {"wait client closed", &random_user::wait_client_closed, 1},
    {"reconnect now", &random_user::reconnect_now, 2},
    {"update secret", &random_user::update_secret, 1},
    {"cancel", &random_user::cancel_one, 8},
    {"drop connection", &random_user::drop_connection, 1},
    {"drop client", &random_user::drop_client, 1},
    {"drop channel", &random_user::drop_channel, 2},
    {"drop publisher", &random_user::drop_publisher, 4},
    {"drop consumer", &random_user::drop_consumer, 4},
    {"copy handles", &random_user::copy_handle, 2},
}};

random_user::random_user(asio::io_context& io, std::uint16_t port, std::uint64_t seed, bool tracing)
    : io_(io),
      port_(port),
      plan_(seed),
      roll_(seed),
      log_(tracing),
      executor_(plan_.chance(50) ? asio::any_io_executor{io.get_executor()}
                                 : asio::any_io_executor{asio::make_strand(
                                       asio::any_io_executor{io.get_executor()})}) {
    connect();
    open_client();
}

/// A call decides alone what it draws: how much that is does not change the calls after it.
void random_user::call(std::uint64_t seed, std::string_view from) {
    const auto outer = std::exchange(roll_, dice{seed});
    unsigned all = 0;
    for (const auto& each : choices)
        all += each.weight;
    simulation::check(all > 0, "there is something to choose");
    auto drawn = roll_.below(all);
    const auto* chosen = choices.begin();
    for (; drawn >= chosen->weight; ++chosen)
        drawn -= chosen->weight;
    if (log_.printing())
        log_.print({}, from, chosen->name);
    (this->*chosen->call)();
    roll_ = outer;
}

void random_user::act() {
    if (!plan_.chance(20))
        return call(plan_.next(), "calls");
    std::vector<std::uint64_t> seeds(plan_.between(1, 6));
    for (auto& each : seeds)
        log_.add(each = plan_.next());
    const auto& to = publishers_[plan_.below(publishers_.size())];
    auto together = [this, seeds = std::move(seeds)] {
        for (const auto each : seeds)
            if (!has_left_)
                call(each, "on strand");
    };
    if (to)
        asio::post(to.get_executor(), std::move(together));
    else
        together();
}

void random_user::leave() {
    has_left_ = true;
    connections_ = {};
    clients_ = {};
    channels_ = {};
    publishers_ = {};
    consumers_ = {};
    rpc_clients_ = {};
    for (const auto& each : runs_)
        std::exchange(each->from, {}).drain([](std::error_code) {});
}

} // namespace taskwire::test
