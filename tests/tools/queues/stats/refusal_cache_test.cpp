#include <queues/stats/refusal_cache.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::stats {

using namespace std::chrono_literals;

TEST_CASE("a refused question is repeated after a sign of change, but ever more rarely") {
    const error refusal(failure{make_error_code(reply_code::not_found)});
    refusal_cache cache;
    refusal_cache::time_point now;
    cache.add("q", refusal, now);
    CHECK(cache.find("q", now + 4min) != nullptr);
    CHECK(cache.find("q", now + 5min) == nullptr);
    for (const std::chrono::seconds pause : {0s, 5s, 10s, 20s}) {
        CHECK(cache.suspect("q"));
        now += pause;
        CHECK(cache.find("q", now - 1ms) != nullptr);
        CHECK(cache.find("q", now) == nullptr);
        cache.add("q", refusal, now);
    }
}

} // namespace taskwire::tools::stats
