#include <commands/failed/selection.hpp>

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace taskwire::tools::failed {

namespace {

using names = std::vector<std::string>;
using match = id_finder::match;

constexpr std::uint64_t now_s = 1'700'000'000;

failed_task a_task() {
    failed_task task;
    task.error = "exit status 3: no paper";
    task.exit_status = 3;
    task.failed_at_s = now_s - 60;
    return task;
}

} // namespace

TEST_SUITE("failed selection") {
    TEST_CASE("a task must meet all conditions") {
        selection which;
        CHECK(which.is_everything());
        CHECK(which.takes(a_task(), now_s));
        REQUIRE_NOTHROW(which.error = parse_pattern("no (ink|paper)$").value());
        which.exit_status = 3;
        which.older_than = std::chrono::seconds{60};
        CHECK_FALSE(which.is_everything());
        CHECK(which.takes(a_task(), now_s));
        CHECK_FALSE(which.takes(a_task(), now_s - 1));
        which.exit_status = 4;
        CHECK_FALSE(which.takes(a_task(), now_s));
        which.exit_status = 3;
        REQUIRE_NOTHROW(which.error = parse_pattern("^no").value());
        CHECK_FALSE(which.takes(a_task(), now_s));
    }

    TEST_CASE("a task whose time of failure is unknown is not old") {
        selection filter;
        filter.older_than = std::chrono::seconds{60};
        failed_task task = a_task();
        task.failed_at_s = 0;
        CHECK_FALSE(filter.takes(task, now_s));
    }

    TEST_CASE("what is no pattern") {
        selection which;
        const auto pattern = parse_pattern("a(b");
        if (pattern)
            which.error = *pattern;
        CHECK(pattern.error_or("").starts_with("'a(b' is not a valid regular expression: "));
        CHECK(which.is_everything());
    }

    TEST_CASE("a whole id is found at once, a beginning at the end") {
        id_finder finder({"abcd", "abcdef", "none"});
        CHECK(finder.look("abcdef") == match::whole);
        CHECK(finder.look("abcdef") == match::whole); // a task that came twice
        CHECK(finder.look("abxx") == match::none);
        CHECK(finder.is_meant("abcdef")); // by "abcd"
        CHECK(finder.missing() == names{"none"});
        CHECK(finder.ambiguous().empty());
    }

    TEST_CASE("a beginning of several ids means none of them") {
        id_finder finder({"abcd"});
        CHECK(finder.look("abcd1") == match::part);
        CHECK(finder.look("abcd1") == match::part);
        CHECK(finder.is_meant("abcd1"));
        CHECK(finder.look("abcd2") == match::none);
        CHECK_FALSE(finder.is_meant("abcd1"));
        CHECK(finder.ambiguous() == names{"abcd"});
        CHECK(finder.missing().empty());
    }

    TEST_CASE("a whole id wins over longer ones that begin with it") {
        id_finder finder({"abcd"});
        CHECK(finder.look("abcd1") == match::part);
        CHECK(finder.look("abcd") == match::whole);
        CHECK(finder.look("abcd2") == match::none);
        CHECK_FALSE(finder.is_meant("abcd1"));
        CHECK(finder.ambiguous().empty());
    }

    TEST_CASE("a beginning has four characters, an id may be shorter") {
        id_finder finder({"abc", "1"});
        CHECK(finder.look("abcd") == match::none);
        CHECK(finder.look("12345") == match::none);
        CHECK(finder.look("1") == match::whole);
        CHECK(finder.missing() == names{"abc"});
    }

    TEST_CASE("the tag of a task's output names it, unless it fits another id too") {
        id_finder finder({"2e49bf01", "20c%2Fd", "12345678", "9bf01"});
        CHECK(finder.look("01a29e37-5d3d-7ff7-828d-068b2e49bf01") == match::part);
        CHECK(finder.look("a b c/d") == match::none); // its tag is %20c%2Fd
        CHECK(finder.look("20c/d") == match::part);
        CHECK(finder.look("x-12345678") == match::part);
        CHECK(finder.look("12345678-x") == match::none);
        CHECK(finder.is_meant("01a29e37-5d3d-7ff7-828d-068b2e49bf01"));
        CHECK(finder.ambiguous() == names{"12345678"});
        CHECK(finder.missing() == names{"9bf01"});
    }

    TEST_CASE("ids are cut where all differ") {
        CHECK(distinct_size({}) == 8);
        CHECK(distinct_size({"0123456789", "0123456789"}) == 8);
        CHECK(distinct_size({"0123456789ab", "1", "0123456789cd"}) == 11);
        CHECK(distinct_size({"0123456789", "0123456789ab"}) == 11);
    }
}

} // namespace taskwire::tools::failed
