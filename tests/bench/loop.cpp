#include <poll.h>

#include <string>

#include <taskwire/loop_client.hpp>

#include "measure.h"
#include "options.hpp"

/// taskwire-bench-loop: the modes `publish` and `consume` through a `loop_client` in a poll loop.
namespace {

class loop_benchmark {
  public:
    explicit loop_benchmark(const taskwire::bench::workload& task) : task_(task) {}

    void run() {
        auto options = taskwire::bench::options_of(task_);
        options.connect.on_connected = [this](const taskwire::endpoint&) { start(); };
        const auto fail = [](const taskwire::failure& fault) { throw taskwire::error{fault}; };
        taskwire::publisher_options publishing{.unconfirmed_count_max = task_.window,
                                               .on_loss = on_loss_of(task_)};
        publishing.unconfirmed_bytes_max = publishing.waiting_bytes_max = task_.window * task_.body;
        client_ = std::make_unique<taskwire::loop_client>(
            options, taskwire::loop_options{.on_error = fail, .publisher = publishing});
        pollfd watched{client_->descriptor(), POLLIN, 0};
        while (done_count_ < task_.count)
            if (::poll(&watched, 1, -1) > 0)
                client_->dispatch();
        measure_report("taskwire loop", start_, static_cast<double>(task_.count), -1);
    }

  private:
    void start() {
        start_ = measure_now();
        if (task_.mode == "publish")
            return fill_window();
        client_->consume("q",
                         {.prefetch_count = static_cast<std::uint16_t>(task_.window),
                          .ack_delay = task_.ack_delay},
                         [this](const taskwire::delivery& message) {
                             task_.handle_delivery();
                             client_->ack(message);
                             ++done_count_;
                         });
    }

    void fill_window() {
        for (; sent_count_ < std::min(task_.count, done_count_ + task_.window); ++sent_count_)
            client_->publish(method_of(task_), {.delivery_mode = 2}, body_,
                             [this](const taskwire::publish_outcome& outcome) {
                                 if (!outcome.confirmed())
                                     throw std::runtime_error{to_string(outcome)};
                                 ++done_count_;
                                 fill_window();
                             });
    }

    taskwire::bench::workload task_;
    std::string body_ = std::string(task_.body, 'x');
    std::size_t sent_count_ = 0;
    std::size_t done_count_ = 0;
    measure start_{};
    std::unique_ptr<taskwire::loop_client> client_;
};

} // namespace

int main(int count, char** words) {
    loop_benchmark{taskwire::bench::workload::from(count, words)}.run();
}
