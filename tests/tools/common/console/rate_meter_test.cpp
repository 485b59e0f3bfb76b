#include <common/console/rate_meter.hpp>

#include <doctest/doctest.h>

using std::chrono::milliseconds;
using taskwire::tools::rate_meter;

namespace {

const rate_meter::clock::time_point origin{std::chrono::hours(1)};

} // namespace

TEST_CASE("a steady rate is told from the first second on") {
    rate_meter meter(origin);
    for (int ms = 0; ms < 20'000; ms += 10) {
        meter.add(1, origin + milliseconds(ms));
        if (ms >= 1000)
            CHECK(meter.rate_per_s(origin + milliseconds(ms)) ==
                  doctest::Approx(100).epsilon(0.02));
    }
}

TEST_CASE("a stall shows within the window") {
    rate_meter meter(origin);
    meter.add(1000, origin + milliseconds(100));
    CHECK(meter.rate_per_s(origin + milliseconds(2000)) == doctest::Approx(500));
    CHECK(meter.rate_per_s(origin + milliseconds(4000)) == doctest::Approx(250));
    CHECK(meter.rate_per_s(origin + milliseconds(5000)) == 0);
    CHECK(meter.rate_per_s(origin + std::chrono::hours(1)) == 0);
    meter.add(50, origin + std::chrono::hours(1));
    CHECK(meter.rate_per_s(origin + std::chrono::hours(1)) == doctest::Approx(50 / 4.5));
}

TEST_CASE("the first instant, and a clock that stands") {
    rate_meter meter(origin);
    CHECK(meter.rate_per_s(origin) == 0);
    meter.add(1, origin);
    CHECK(meter.rate_per_s(origin) == doctest::Approx(1000));
    meter.add(1, origin + milliseconds(900));
    meter.add(1, origin); // counts as now
    CHECK(meter.rate_per_s(origin + milliseconds(1000)) == doctest::Approx(3));
}
