/// The options, enumerators and functions without I/O that main 53e62da added.
#include <doctest/doctest.h>

#include <chrono>
#include <concepts>
#include <cstddef>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include <taskwire/proto/topology.hpp>
#include <taskwire/task.hpp>
#include <taskwire/uri.hpp>

// Programs declare these without their headers, so none may become an alias.
namespace taskwire {
enum class queue_type;
struct work_queue_options;
struct task_options;
class task_result;
} // namespace taskwire

namespace taskwire::v4_values {
namespace {

using namespace std::chrono_literals;

static_assert(static_cast<int>(queue_type::quorum) == 0);
static_assert(static_cast<int>(queue_type::classic) == 1);
static_assert(std::copyable<work_queue_options> && std::copyable<task_options> &&
              std::copyable<task_result>);

TEST_CASE("v4: the options of a work queue keep their members in order") {
    const work_queue_options queue{true, queue_type::classic, 1s, 2, 3};
    CHECK((queue.create && queue.type == queue_type::classic && queue.timeout == 1s));
    const std::size_t task_count_max = queue.task_count_max;
    const std::size_t unconfirmed_bytes_max = queue.unconfirmed_bytes_max;
    CHECK((task_count_max == 2 && unconfirmed_bytes_max == 3));
    CHECK((!work_queue_options{}.create && work_queue_options{}.type == queue_type::quorum));
}

TEST_CASE("v4: the options of a task keep their members in order") {
    const std::chrono::system_clock::time_point start{2s};
    table headers;
    headers.append("colour", "red");
    const task_options task{"id", 1s, start, 3s, 4, "mail", "text/plain", headers.view(), 5s};
    CHECK((task.id == "id" && task.delay == 1s && task.at == start && task.ttl == 3s));
    CHECK((task.priority == 4 && task.type == "mail" && task.content_type == "text/plain"));
    CHECK((task.headers.find("colour").has_value() && task.timeout == 5s));
}

TEST_CASE("v4: a result without a reply") {
    static_assert(std::is_constructible_v<task_result, std::string, const delivery&>);
    const task_result none{"id"};
    CHECK((!none.ok() && none.id() == "id" && none.status() == -1 && none.attempt() == 0));
    CHECK_FALSE(task_result{}.ok());
}

TEST_CASE("v4: a list of URIs") {
    const std::vector<std::string_view> expected{"amqp://user:a,b@one", "amqp://two"};
    CHECK((split_uris("amqp://user:a,b@one,amqp://two") == expected));
}

TEST_CASE("v4: a request with the present name of its queue") {
    const proto::topology record;
    const proto::encoded_method request = proto::encode_method(spec::queue::purge{.queue = "q"});
    CHECK(record.with_present_name(request).arguments == request.arguments);
}

} // namespace
} // namespace taskwire::v4_values
