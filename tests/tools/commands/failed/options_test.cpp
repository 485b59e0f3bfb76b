#include "tools/support/scoped_environment.hpp"
#include "tools/support/temporary_folder.hpp"

#include <commands/failed/options.hpp>

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace taskwire::tools::failed {

namespace {

using words = std::vector<std::string>;

failed_options parse(const words& arguments) {
    failed_options options;
    CHECK_FALSE(parse_failed_options(arguments, options).has_value());
    return options;
}

std::string complaint(const words& arguments) {
    failed_options options;
    try {
        parse_failed_options(arguments, options);
    } catch (const usage_error& fault) {
        return fault.what();
    }
    return "none";
}

} // namespace

TEST_SUITE("failed options") {
    TEST_CASE("a queue alone lists its failed tasks") {
        const auto options = parse({"mails"});
        CHECK(options.what == action::list);
        CHECK(options.failed_queue == "mails.failed");
        CHECK(options.count_max == 1000);
        CHECK(options.which.is_everything());
    }

    TEST_CASE("options stand anywhere") {
        const auto options =
            parse({"--exit", "3", "mails", "retry", "-y", "a", "b", "--older", "1h"});
        CHECK(options.what == action::retry);
        CHECK(options.ids == words{"a", "b"});
        CHECK(options.which.exit_status == 3);
        CHECK(options.which.older_than == std::chrono::hours{1});
        CHECK(parse({"mails", "rm", "--", "-x"}).ids == words{"-x"});
        CHECK(parse({"mails", "retry", "report-x…"}).ids == words{"report-x"});
    }

    TEST_CASE("all tasks are meant only if that is said") {
        CHECK(parse({"mails", "rm", "all"}).ids.empty());
        CHECK(complaint({"mails", "rm"}) == "give the IDs of the tasks, or 'all'");
        CHECK(complaint({"mails", "rm", "--exit", "3"}) == "give the IDs of the tasks, or 'all'");
    }

    TEST_CASE("the worker's settings count, and those that it has alone do not disturb") {
        test::temporary_folder folder;
        const std::string file = folder.file(
            "conf", "quiet\n[worker]\njobs = 4\nfailed-queue = lost\n[producer]\nlimit = 7\n",
            0600);
        const auto options = parse({"mails", "--config", file});
        CHECK(options.failed_queue == "lost");
        CHECK(options.shared.quiet == 1);
        CHECK(options.count_max == 1000);
        const scoped_environment limit("TASKWIRE_LIMIT", "5");
        CHECK(parse({"mails"}).count_max == 5);
    }

    TEST_CASE("rm refuses a pattern that also matches longer exit statuses") {
        for (const char* pattern : {"exit status 1", "^exit status 1", "status 1"})
            CHECK(complaint({"mails", "rm", "all", "--error", pattern})
                      .ends_with("--exit 1 does not"));
        CHECK(complaint({"mails", "rm", "all", "--error", "exit status 1$"}) == "none");
        CHECK(complaint({"mails", "rm", "all", "--error", "exit status 69"}) == "none");
        CHECK(complaint({"mails", "retry", "all", "--error", "exit status 1"}) == "none");
    }

    TEST_CASE("what is wrong") {
        CHECK(complaint({}) == "QUEUE is missing");
        CHECK(complaint({"mails", "delete", "x"}) == "unknown action 'delete'; did you mean rm?");
        CHECK(complaint({"retry", "all"}) ==
              "'all' is not one of ls, show, retry, rm; QUEUE comes before the action");
        CHECK(complaint({"mails", "show"}) == "show takes one ID");
        CHECK(complaint({"mails", "ls", "x"}) == "ls takes no ID; use show for one task");
        CHECK(complaint({"mails", "--exit", "256"}).ends_with("from 0 to 255"));
        CHECK(complaint({"mails", "--error", "("}).find("regular expression") != std::string::npos);
    }
}

} // namespace taskwire::tools::failed
