#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <asio/detached.hpp>

#include <taskwire/testing.hpp>

#include "apis.hpp"

/// A program that publishes without reading any outcome, in each of the three APIs. `close` returns
/// the text of its failure, or nothing.
namespace taskwire::test {

/// A test broker whose resource alarm keeps every message unconfirmed.
struct alarmed_broker {
    alarmed_broker() {
        broker.declare_queue("jobs");
        broker.block();
        options.connect.protocol.close_timeout = 10ms;
    }

    testing::broker broker{patience};
    client_options options = broker.options();
};

template <class Call>
std::string failure_text(const Call& call) {
    try {
        call();
        return {};
    } catch (const error& fault) {
        CHECK(fault.code() == errc::messages_unconfirmed);
        return fault.what();
    }
}

class asio_producer {
  public:
    explicit asio_producer(const client_options& options)
        : client_(take(client::open(thread_.executor(), options, use_future))),
          publisher_(take(client_.open_publisher({}, use_future))) {}

    void publish(std::string_view queue, std::string_view body) {
        publisher_.publish({.routing_key = queue}, {}, body, asio::detached);
    }
    void drop_publisher() { publisher_ = {}; }
    std::string close_publisher() {
        return failure_text([this] { take(publisher_.close(use_future)); });
    }
    std::string close() {
        return failure_text([this] { take(client_.close(use_future)); });
    }

  private:
    client_thread thread_;
    client client_;
    publisher publisher_;
};

class blocking_producer {
  public:
    explicit blocking_producer(const client_options& options)
        : client_(options), publisher_(client_.open_publisher()), batch_(publisher_) {}

    void publish(std::string_view queue, std::string_view body) {
        batch_.publish({.routing_key = queue}, {}, body);
    }
    void drop_publisher() {
        batch_ = {};
        publisher_ = {};
    }
    std::string close_publisher() {
        return failure_text([this] { publisher_.close(); });
    }
    std::string close() {
        return failure_text([this] { client_.close(); });
    }

  private:
    blocking::client client_;
    blocking::publisher publisher_;
    blocking::batch batch_;
};

class loop_producer {
  public:
    explicit loop_producer(const client_options& options)
        : client_(options,
                  {.on_error = [this](const failure& fault) { errors.push_back(fault.code); },
                   .on_closed = [this](const failure& fault) { result_ = fault; }}) {}

    void publish(std::string_view queue, std::string_view body) {
        publisher_.publish({.routing_key = queue}, {}, body);
    }
    void drop_publisher() { publisher_ = {}; }
    /// A publisher of this API has no close of its own.
    std::string close_publisher() { return close(); }
    std::string close() {
        client_.close();
        client_.run_for(patience);
        return failure_text([this] {
            if (result_.value())
                throw error{*result_};
        });
    }

    std::vector<std::error_code> errors;

  private:
    std::optional<failure> result_;
    loop_client client_;
    loop_client::publisher publisher_ = client_.open_publisher();
};

} // namespace taskwire::test

TYPE_TO_STRING_AS("asio", taskwire::test::asio_producer);
TYPE_TO_STRING_AS("blocking", taskwire::test::blocking_producer);
TYPE_TO_STRING_AS("loop", taskwire::test::loop_producer);
