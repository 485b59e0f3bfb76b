#include "tools/support/sample_status.hpp"

#include <commands/top/top_view.hpp>
#include <commands/top/trend.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::stats {

using namespace std::chrono_literals;

TEST_CASE("rates come from what workers have finished, and from the growth of the queue") {
    trend rates;
    const trend::time_point start;
    rates.add(mails(1'000, 500), start);
    CHECK_FALSE(rates.rate_out());
    rates.add(mails(960, 560), start + 2s);
    CHECK(rates.rate_out() == 30.0);
    CHECK(rates.rate_in() == 10.0);
    CHECK(rates.time_until_empty() == 48s);
    SUBCASE("what a new worker has done before does not count") {
        queue_status later = mails(960, 9'000);
        later.workers[0].id = "another";
        rates.add(later, start + 4s);
        CHECK(rates.rate_out() == 15.0);
    }
    SUBCASE("a growing queue is never empty") {
        rates.add(mails(2'000, 620), start + 4s);
        CHECK_FALSE(rates.time_until_empty());
    }
}

TEST_CASE("the rate of slow tasks is steady, and falls to zero when they stall") {
    trend rates;
    for (std::uint64_t second = 0; second <= 390; ++second) {
        const std::uint64_t done = std::min<std::uint64_t>(second / 30, 8);
        queue_status now = mails(100 - done, done);
        now.workers[0].running = 1;
        rates.add(now, trend::time_point(std::chrono::seconds(second)));
        if (second >= 30 && second < 270)
            CHECK(rates.rate_out() > 0.5 / 30);
        if (second >= 180 && second < 270)
            CHECK(render_plain({.queues = {now}, .trends = {rates}}).find("in 0/s, out 0.033/s") !=
                  std::string::npos);
    }
    CHECK(rates.rate_out() == 0.0);
}

} // namespace taskwire::tools::stats
