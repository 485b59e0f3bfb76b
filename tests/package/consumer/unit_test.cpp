#include <taskwire/blocking.hpp>
#include <taskwire/testing.hpp>

#if defined(ASIO_DETAIL_CONFIG_HPP) || defined(BOOST_ASIO_DETAIL_CONFIG_HPP)
#error "taskwire/testing.hpp includes Asio"
#endif

int main() {
    taskwire::testing::broker broker;
    const taskwire::blocking::client client{broker.options()};
    broker.declare_queue("jobs");
    const auto jobs = client.open_consumer("jobs");
    broker.restart();
    broker.fill("jobs", {"task"});
    return jobs.next_within(std::chrono::seconds{30}) ? 0 : 1;
}
