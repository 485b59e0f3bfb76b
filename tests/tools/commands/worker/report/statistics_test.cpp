#include <commands/worker/report/statistics.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::worker {

TEST_CASE("the next retry is the first that is still due") {
    using namespace std::chrono_literals;
    static constexpr statistics::clock::time_point begin{};
    statistics counts(begin);
    const auto retry_in = [&counts](std::chrono::milliseconds time) {
        counts.add({.outcome = scheduling::task_outcome::retried, .retry_in = time}, begin);
    };
    CHECK_FALSE(counts.next_retry_in(begin).has_value());
    retry_in(1h);
    retry_in(9'300ms);
    CHECK(counts.next_retry_in(begin) == 10s);
    CHECK(counts.next_retry_in(begin + 4s) == 6s);
    CHECK(counts.next_retry_in(begin + 10s) == 1h - 10s);
    CHECK_FALSE(counts.next_retry_in(begin + 1h).has_value());
    CHECK(counts.retried() == 2);
}

} // namespace taskwire::tools::worker
