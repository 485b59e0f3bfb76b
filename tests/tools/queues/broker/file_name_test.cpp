#include <queues/broker/file_name.hpp>

#include <doctest/doctest.h>

#include <set>
#include <string>

using namespace std::string_literals;
using taskwire::tools::file_name_of;

TEST_CASE("an id as the name of a file") {
    CHECK(file_name_of("0197a1b2-7c3d.tar_Z") == "0197a1b2-7c3d.tar_Z");
    CHECK(file_name_of("../outside/evil") == "%2E.%2Foutside%2Fevil");
    CHECK(file_name_of(".") == "%2E");
    CHECK(file_name_of("..") == "%2E.");
    CHECK(file_name_of("-rf") == "%2Drf");
    CHECK(file_name_of("a b%\n\0\xc3\xa9"s) == "a%20b%25%0A%00%C3%A9");
}

TEST_CASE("a long id is cut, and names a file of its own") {
    const std::string whole(200, 'x');
    CHECK(file_name_of(whole) == whole);
    std::set<std::string> names{whole};
    // The last looks like the name of another.
    const std::string first = std::string(254, '/') + "1";
    for (const std::string& id :
         {first, std::string(254, '/') + "2", whole + "x", file_name_of(whole + "x")}) {
        const std::string name = file_name_of(id);
        CHECK(name.size() == 201);
        CHECK(names.insert(name).second);
    }
}
