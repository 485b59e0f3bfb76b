#include <scheduler/channel_choice.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools::scheduling {

namespace {

constexpr auto none = std::nullopt;

/// What each of three channels is to do that hold no task: `t`ake one, or `r`est.
std::string orders(const channel_choice& choice) {
    std::string result;
    for (std::size_t number = 0; number < 3; ++number)
        result += choice.may_take(number, {}) ? 't' : 'r';
    return result;
}

} // namespace

TEST_SUITE("channel choice") {
    TEST_CASE("a task that must run alone leaves its own channel only") {
        channel_choice choice;
        choice.choose(none, false, true);
        CHECK(orders(choice) == "ttt");
        choice.choose(1, false, true);
        CHECK(orders(choice) == "rtr");
        CHECK(choice.is_only(1));
        CHECK_FALSE(choice.includes(2));
    }

    TEST_CASE("the others go on when an ordinary task comes, not before") {
        channel_choice choice;
        choice.choose(1, false, true);
        choice.choose(none, false, false);
        CHECK(orders(choice) == "rtr");
        choice.choose(2, false, true);
        CHECK(orders(choice) == "rrt");
        choice.choose(none, false, true);
        CHECK(orders(choice) == "ttt");
    }

    TEST_CASE("while all tasks fail one channel takes them") {
        channel_choice choice;
        choice.choose(none, true, true);
        CHECK(orders(choice) == "trr");
        choice.choose(2, true, true);
        choice.choose(none, true, true);
        CHECK(orders(choice) == "rrt");
        choice.choose_all();
        CHECK(orders(choice) == "ttt");
    }

    TEST_CASE("a channel that still has to settle a task does not consume again") {
        const channel_choice choice;
        CHECK_FALSE(choice.may_take(0, {.is_consuming = false, .has_task = true}));
        CHECK(choice.may_take(0, {.is_consuming = false}));
        CHECK_FALSE(choice.may_take(0, {.must_rest = true}));
    }
}

} // namespace taskwire::tools::scheduling
