#include "tools/support/sample_status.hpp"

#include <queues/stats/status_text.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools::stats {

TEST_CASE("a count that others may add to is a lower bound, and null in JSON") {
    queue_status queue = mails(1'200, 0);
    CHECK(queue_rows(queue_columns(), {queue})[1] ==
          text_row{"mails", "1 200", "2", "3", "0", "1", "active"});
    SUBCASE("a consumer that has not answered") {
        queue.consumers = 3;
    }
    SUBCASE("a worker that has not answered") {
        queue.silent_workers = 1;
    }
    CHECK(queue_rows(queue_columns(), {queue})[1][2] == "2+");
    CHECK(nlohmann::json::parse(render_json(queue))["running"].is_null());
    CHECK(remarks_on(queue).size() == 1);
}

TEST_CASE("waiting is null in JSON only if its lower bound is zero") {
    queue_status queue = mails(0, 0);
    queue.names = name_source::options;
    CHECK(nlohmann::json::parse(render_json(queue))["waiting"] == 3);
    queue.waiting = 0;
    CHECK(queue_rows(queue_columns(), {queue})[1][3] == "0+");
    CHECK(nlohmann::json::parse(render_json(queue))["waiting"].is_null());
    queue.names = name_source::workers;
    CHECK(nlohmann::json::parse(render_json(queue))["waiting"] == 0);
}

TEST_CASE("an unavailable queue has no counts") {
    const queue_status queue{.queue = "mails", .state = queue_state::unavailable};
    CHECK(queue_rows(queue_columns(), {queue})[1] ==
          text_row{"mails", "?", "?", "?", "?", "?", "unavailable"});
}

} // namespace taskwire::tools::stats
