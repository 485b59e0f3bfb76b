#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <set>

#include <taskwire/client.hpp>

#include "client.hpp"

namespace taskwire::test {

/// A node of RabbitMQ 4.3, simulated on the test's thread. Each channel handles its methods in
/// order, so one that waits for a queue answers nothing else.
class scripted_node {
  public:
    /// Serves the client, on one connection after another, until the condition holds.
    void serve_until(const std::function<bool()>& is_met) {
        const auto deadline = std::chrono::steady_clock::now() + patience;
        while (!is_met()) {
            if (std::chrono::steady_clock::now() > deadline)
                throw unexpected{"the client did not get there in time"};
            if (!is_connected_ && listener.is_wanted())
                accept();
            else if (is_connected_ && peer_.has_next_frame())
                read();
            else
                std::this_thread::sleep_for(1ms);
            for (auto& [number, frames] : backlogs_)
                while (!frames.empty() && handle(frames.front()))
                    frames.pop_front();
        }
    }

    template <class Result>
    Result serve(std::future<Result> operation) {
        serve_until([&] { return is_ready(operation); });
        return operation.get();
    }

    void hang_up() {
        peer_.hang_up();
        is_connected_ = false;
        backlogs_.clear();
        closing_.clear();
        received.clear();
        consumers.clear();
    }

    void raise_alarm() { peer_.send(0, spec::connection::blocked{"low on memory"}); }

    void cancel_consumer(const std::string& queue) {
        peer_.send(consumers.at(queue), spec::basic::cancel{"tag"});
    }

    auto blocked_channel_count() const {
        return std::ranges::count_if(backlogs_,
                                     [](const auto& each) { return !each.second.empty(); });
    }

    server listener;
    std::uint16_t channel_max = 2047;
    std::set<std::string> dead_queues;                          ///< they exist, but do not answer
    std::set<std::string> slow_queues;                          ///< they are still being created
    std::map<std::string_view, spec::channel::close> refusals;  ///< by the name of the method
    std::map<std::string, spec::channel::close> queue_refusals; ///< of declarations
    /// The first `cut_off_count` connections lead to a node that confirms nothing.
    int cut_off_count = 0;

    int connection_count = 0;
    std::map<std::string_view, int> received;       ///< methods on this connection
    std::map<std::string, std::uint16_t> consumers; ///< their channels, by queue
    int bindings_at_last_publish = 0;

  private:
    void accept() {
        namespace connection = spec::connection;
        peer_ = listener.accept();
        peer_.expect_header();
        const table properties{{"product", "RabbitMQ"}, {"version", "4.3.0"}};
        peer_.send(0, connection::start{0, 9, properties, "PLAIN", "en_US"});
        peer_.expect<connection::start_ok>();
        peer_.send(0, connection::tune{channel_max, 131'072, 0});
        peer_.expect<connection::tune_ok>();
        peer_.expect<connection::open>();
        peer_.send(0, connection::open_ok{});
        is_connected_ = true;
        ++connection_count;
    }

    void read() {
        const auto frame = peer_.next_frame();
        if (!frame || frame->channel == 0)
            return hang_up();
        if (frame->type != frame_type::method)
            return;
        ++received[spec::method_name(frame->method)];
        backlogs_[frame->channel].push_back(*frame);
    }

    bool refuse(std::uint16_t channel, const spec::channel::close& refusal) {
        peer_.send(channel, refusal);
        closing_.insert(channel);
        return true;
    }

    /// False if the method has to wait.
    bool handle(const peer::any_frame& frame) {
        const auto name = spec::method_name(frame.method);
        const auto answer = [&](std::string_view request, const auto& reply) {
            if (name == request)
                peer_.send(frame.channel, reply);
        };
        answer("channel.close", spec::channel::close_ok{});
        if (name == "channel.close-ok")
            closing_.erase(frame.channel);
        if (closing_.contains(frame.channel))
            return true;
        if (name == "queue.declare")
            return declare(frame);
        const std::string consumed{name == "basic.consume"
                                       ? proto::decoded<spec::basic::consume>(frame.payload).queue
                                       : ""};
        if (dead_queues.contains(consumed))
            return false;
        if (refusals.contains(name))
            return refuse(frame.channel, refusals.at(name));
        if (!consumed.empty())
            consumers[consumed] = frame.channel;
        if (name == "basic.publish")
            bindings_at_last_publish = received["queue.bind"];
        answer("channel.open", spec::channel::open_ok{});
        answer("confirm.select", spec::confirm::select_ok{});
        answer("exchange.declare", spec::exchange::declare_ok{});
        answer("queue.bind", spec::queue::bind_ok{});
        answer("basic.qos", spec::basic::qos_ok{});
        answer("basic.consume", spec::basic::consume_ok{"tag"});
        if (connection_count > cut_off_count)
            answer("basic.publish",
                   spec::basic::ack{static_cast<std::uint64_t>(received[name]), false});
        return true;
    }

    bool declare(const peer::any_frame& frame) {
        std::string queue = frame.payload.substr(3, static_cast<unsigned char>(frame.payload[2]));
        const bool is_no_wait =
            (static_cast<unsigned char>(frame.payload[3 + queue.size()]) & 16U) != 0;
        if (slow_queues.contains(queue) || (dead_queues.contains(queue) && !is_no_wait))
            return false;
        if (queue_refusals.contains(queue))
            return refuse(frame.channel, queue_refusals.at(queue));
        if (queue.empty())
            queue = "amq.gen-" + std::to_string(connection_count);
        if (!is_no_wait)
            peer_.send(frame.channel, spec::queue::declare_ok{queue});
        return true;
    }

    peer peer_;
    bool is_connected_ = false;
    std::map<std::uint16_t, std::deque<peer::any_frame>> backlogs_;
    std::set<std::uint16_t> closing_;
};

} // namespace taskwire::test
