#include <doctest/doctest.h>

#include <array>
#include <future>
#include <vector>

#include <taskwire/blocking.hpp>

#include "deliveries.hpp"

/// Natural code in which a view would dangle. AddressSanitizer reports any that does; without it,
/// `reuse_memory` changes the bytes.
namespace taskwire::test::ownership {
namespace {

using properties = spec::basic::properties;

/// It is too long for the buffer inside a `std::string`.
std::string id_of(int order) {
    return "order-2027-01-08-" + std::to_string(order);
}

table tenant_headers() {
    return {{"tenant", id_of(1)}};
}

delivery receive() {
    return delivery_with({.headers = tenant_headers(), .message_id = id_of(1)}, id_of(1));
}

void reuse_memory() {
    std::vector<std::string> strings;
    std::vector<shared_string> shared_strings;
    for (std::size_t size = 1; size < 400; ++size) {
        strings.emplace_back(size / 2, '#');
        shared_strings.emplace_back(strings.back());
    }
}

/// Calls `make`, and reads its result only after the end of all that `make` has used.
template <class Make>
auto outlive(Make make) {
    auto result = make();
    reuse_memory();
    return result;
}

TEST_CASE("a member keeps a string alive") {
    const auto has_id = [](auto make) { return outlive(make).message_id == id_of(1); };
    CHECK(has_id([] { return properties{.message_id = id_of(1)}; }));
    CHECK(has_id([] { return properties{.message_id = id_of(1).c_str()}; }));
    CHECK(has_id([] { return properties{.message_id = std::optional{id_of(1)}}; }));
    CHECK(has_id([] { return properties{.message_id = properties{}.type.value_or(id_of(1))}; }));
    CHECK(has_id([] {
        auto id = id_of(1);
        properties result{.message_id = id};
        id.back() = '2';
        return result;
    }));
    CHECK(has_id([] {
        char buffer[32] = "order-2027-01-08-1";
        properties result{.message_id = buffer};
        buffer[0] = '#';
        return result;
    }));
    CHECK(has_id([] {
        properties result;
        result.message_id = id_of(1);
        return result;
    }));
    CHECK(has_id([] {
        const properties request{.correlation_id = id_of(1)};
        return properties{.message_id = request.correlation_id.value_or("")};
    }));
    CHECK(has_id([] {
        const properties request{.type = "re: " + id_of(1)};
        return properties{.message_id = request.type->substr(4)};
    }));
    CHECK(has_id([] {
        properties result{.message_id = "re: " + id_of(1)};
        result.message_id = std::string_view{*result.message_id}.substr(4);
        return result;
    }));
    CHECK(has_id([]() -> properties {
        message_properties built;
        built.message_id = id_of(1);
        return std::as_const(built);
    }));
}

TEST_CASE("methods and options keep their strings alive") {
    CHECK(outlive([] { return spec::basic::publish{.routing_key = id_of(1)}; }).routing_key ==
          id_of(1));
    CHECK(outlive([] { return spec::queue::bind{.queue = {id_of(1).data(), 5}}; }).queue ==
          "order");
    CHECK(outlive([] { return consumer_options{.failed_queue = id_of(1)}; }).failed_queue ==
          id_of(1));
    CHECK(outlive([] { return task_options{.id = id_of(1)}; }).id == id_of(1));
    CHECK(outlive([] { return table::item{id_of(1), 7}; }).name == id_of(1));
    const std::string long_name(255, 'q');
    CHECK(outlive([&] { return spec::queue::purge{.queue = auto{long_name}}; }).queue == long_name);
}

TEST_CASE("a member keeps a table alive") {
    const auto expected = tenant_headers();
    CHECK(outlive([] { return properties{.headers = tenant_headers()}; }).headers == expected);
    CHECK(outlive([] { return properties{.headers = {{"tenant", id_of(1)}}}; }).headers ==
          expected);
    CHECK(outlive([] { return task_options{.headers = tenant_headers()}; }).headers == expected);
    CHECK(outlive([] { return consumer_options{.arguments = {{"tenant", id_of(1)}}}; }).arguments ==
          expected);
    CHECK(outlive([] {
              auto arguments = tenant_headers();
              spec::queue::declare method{.arguments = arguments};
              arguments.erase("tenant");
              return method;
          }).arguments == expected);
}

TEST_CASE("a growing vector of properties, and copies on other threads, keep the strings") {
    std::vector<properties> batch;
    for (int order = 0; order < 100; ++order)
        batch.push_back({.message_id = id_of(order)}); // NOLINT(*-inefficient-vector-operation)
    const auto has_ids = [](std::vector<properties> copy) {
        for (int order = 99; order >= 0; --order, copy.pop_back())
            if (copy.back().message_id != id_of(order))
                return false;
        return true;
    };
    auto first = std::async(std::launch::async, has_ids, batch);
    auto second = std::async(std::launch::async, has_ids, batch);
    batch.clear();
    reuse_memory();
    CHECK(first.get());
    CHECK(second.get());
}

TEST_CASE("a temporary delivery, table or result returns copies") {
    CHECK(outlive([] { return receive().body(); }) == id_of(1));
    CHECK(std::ranges::equal(outlive([] { return receive().body_bytes(); }), id_of(1)));
    CHECK(outlive([] { return std::optional{receive()}.value().routing_key(); }) == "key");
    CHECK(outlive([] { return receive().exchange(); }) == "in");
    CHECK(outlive([] { return receive().consumer_tag(); }) == "tag");
    CHECK(outlive([] { return receive().headers(); }) == tenant_headers());
    CHECK(outlive([] { return receive().properties(); }) ==
          properties{.headers = tenant_headers(), .message_id = id_of(1)});
    CHECK(outlive([] { return receive().properties().message_id.value_or(""); }) == id_of(1));
    CHECK(outlive([] { return tenant_headers().find("tenant"); })->as_string() == id_of(1));
    CHECK(outlive([] { return receive().properties().headers->find("tenant"); })->as_string() ==
          id_of(1));

    const auto& id = task_result{id_of(1)}.id();
    const auto& output = task_result{"id", receive()}.output();
    const auto& text = publish_outcome{publish_outcome::kind::refused, {}, id_of(1)}.text();
    reuse_memory();
    CHECK(std::array{id, output, text} == std::array{id_of(1), id_of(1), id_of(1)});
}

TEST_CASE("a view and a literal are borrowed") {
    const auto id = id_of(1);
    const auto headers = tenant_headers();
    static constexpr char literal[] = "text/plain";
    const properties borrowing{
        .content_type = literal, .headers = headers.view(), .message_id = std::string_view{id}};
    CHECK(borrowing.content_type->data() == std::data(literal));
    CHECK(borrowing.headers->bytes().data() == headers.view().bytes().data());
    CHECK(borrowing.message_id->data() == id.data());
}

TEST_CASE("a view of value_or is valid as long as the properties and the fallback") {
    const auto fallback = id_of(2);
    const properties owning{.headers = tenant_headers(), .message_id = id_of(1)};
    // NOLINTBEGIN(bugprone-dangling-handle)
    const std::string_view id = owning.message_id.value_or("");
    const std::string_view type = owning.type.value_or(fallback);
    const std::string_view user = owning.user_id.value_or(fallback.c_str());
    // NOLINTEND(bugprone-dangling-handle)
    const table_view headers = owning.headers.value_or(table_view{});
    reuse_memory();
    CHECK(id == id_of(1));
    CHECK(type == fallback);
    CHECK(user == fallback);
    CHECK(headers == tenant_headers());
}

constexpr const char* jobs = "jobs";
constexpr spec::basic::publish to_jobs{.exchange = "", .routing_key = jobs};
static_assert(to_jobs.routing_key == "jobs");
constexpr properties plain_text{.content_type = "text/plain", .delivery_mode = 2};
static_assert(plain_text.content_type == "text/plain");
[[maybe_unused]] constexpr consumer_options tagged{.consumer_tag = "tag"};

} // namespace
} // namespace taskwire::test::ownership
