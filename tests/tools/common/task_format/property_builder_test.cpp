#include <common/task_format/format.hpp>

#include <doctest/doctest.h>

using namespace taskwire::tools;

TEST_CASE("a task's own headers hide common ones, in linear time") {
    // Quadratic code would need minutes here.
    constexpr int count = 100'000;
    task_properties common;
    taskwire::table own_headers;
    for (int i = 0; i < count; ++i) {
        common.headers.emplace_back(std::to_string(2 * i), "common");
        own_headers.append(std::to_string(i), "own");
    }
    property_builder builder(common);
    builder.make("id", 0, {});
    const auto headers =
        builder.overlay({.headers = own_headers.view()}).headers.value_or(taskwire::table_view{});
    CHECK(std::distance(headers.begin(), headers.end()) == count + count / 2);
    CHECK(headers.find("2")->as_string() == "own");
    CHECK(headers.find("100000")->as_string() == "common");
}

TEST_CASE("properties of a task") {
    task_properties common;
    common.headers = {{"k", "v"}};
    common.cc = {"c1", "c2"};
    common.ttl = std::chrono::milliseconds(1500);
    common.priority = 3;
    property_builder builder(common);
    const auto& plain = builder.make("id-1", 1'700'000'000, {});
    CHECK(plain.delivery_mode == 2);
    CHECK(plain.message_id == "id-1");
    CHECK(plain.timestamp == 1'700'000'000);
    CHECK(plain.expiration == "1500");
    CHECK(plain.priority == 3);
    CHECK_FALSE(plain.type.has_value());
    CHECK(plain.headers->find("k")->as_string() == "v");
    CHECK((*plain.headers->find("CC")->as_array()->begin()).as_string() == "c1");
    CHECK_FALSE(plain.headers->find("BCC").has_value());
    CHECK_FALSE(plain.headers->find("filename").has_value());
    const auto& file_properties = builder.make("id-2", 1'700'000'000, "d/f.txt");
    CHECK(file_properties.headers->find("k")->as_string() == "v");
    CHECK(file_properties.headers->find("filename")->as_string() == "d/f.txt");

    CHECK(property_builder({}).describe_largest_header().empty());
    common.headers.emplace_back("big", std::string(9'000, 'x'));
    CHECK(property_builder(common).describe_largest_header().starts_with(
        "its header 'big' has 9000 bytes; "));

    task_properties fleeting;
    fleeting.transient = true;
    property_builder transient(fleeting);
    CHECK(builder.make("id-3", 0, {}, {1'800'000'000'123})
              .headers->find("task-not-before")
              ->as_integer() == 1'800'000'000'123);
    CHECK_FALSE(builder.make("id-4", 0, {}).headers->find("task-not-before"));
    CHECK(transient.make("id", 0, {}).delivery_mode == 1);
    CHECK_FALSE(transient.make("id", 0, {}).headers.has_value());
}
