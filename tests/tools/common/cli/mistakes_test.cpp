#include <common/cli/command_line.hpp>
#include <common/cli/nearest_name.hpp>
#include <common/cli/takes.hpp>
#include <common/cli/usage_error.hpp>

#include <doctest/doctest.h>

using namespace taskwire::tools;

namespace {

using strings = std::vector<std::string>;

/// With a flag and two options that take a value; `has_command`: like the worker.
class small_tool {
  public:
    explicit small_tool(bool has_command = false) {
        table_.groups = {{"Options",
                          {{"-q,--quiet", takes::nothing(quiet_), ""},
                           {"-d,--delimiter", takes::text_or_empty("STRING", delimiter), ""},
                           {"--delay", takes::text("TIME", delay_), ""},
                           {"--delivery", takes::text("TIME", delay_), ""}}}};
        table_.operands = "a QUEUE";
        table_.ends_with_command = has_command;
    }

    /// Returns the operands.
    strings check(const strings& arguments) {
        strings warnings;
        return parse_command_line(table_, arguments, warnings).operands;
    }

    usage_error fault_of(const strings& arguments) {
        try {
            check(arguments);
        } catch (const usage_error& fault) {
            return fault;
        }
        return usage_error("no fault");
    }

    std::string complaint(const strings& arguments) { return fault_of(arguments).what(); }
    strings meant(const strings& arguments) { return fault_of(arguments).meant().right; }

    std::string delimiter;

  private:
    bool quiet_ = false;
    std::string delay_;
    command_table table_;
};

} // namespace

TEST_CASE("operands and values may begin with a dash, and a value after = may be empty") {
    const strings right{"-qd", "--", "q", "--delay=1s", "–", "– item", "-", "--", "-delay"};
    small_tool tool;
    CHECK(tool.check(right) == strings{"q", "–", "– item", "-", "-delay"});
    CHECK(tool.delimiter == "--");
    CHECK(tool.check({"--delimiter=", "q", "--", "--delay="}) == strings{"q", "--delay="});
    CHECK(tool.delimiter.empty());
    CHECK(tool.check({"--delimiter=--quiet", "--delay", "-delay"}).empty());
    CHECK(tool.delimiter == "--quiet");
    CHECK(small_tool().complaint({"--delay="}) == "--delay must not be empty");
    CHECK(small_tool().complaint({"--delay", ""}) == "--delay must not be empty");
    CHECK(small_tool().complaint({"--quiet="}) == "--quiet must not be empty");
}

TEST_CASE("an unknown option is named, with the one that was probably meant") {
    small_tool tool;
    CHECK(tool.complaint({"--delya=5", "q"}) == "unknown option '--delya'; did you mean --delay?");
    CHECK(tool.meant({"--delya=5", "q"}) == strings{"--delay=5"});
    CHECK(tool.complaint({"--bogus"}) == "unknown option '--bogus'");
    CHECK(tool.meant({"--bogus"}).empty());
    CHECK(tool.complaint({"-mails"}) ==
          "unknown option '-mails'; put -- before a QUEUE that starts with '-'");
    CHECK(tool.meant({"-k", "mails"}).empty()); // `-- -k` would make it the queue
    CHECK(tool.meant({"--d=,"}) == strings{"--delimiter=,"});
}

TEST_CASE("a long option with one dash is no cluster of short ones") {
    small_tool tool;
    CHECK(tool.complaint({"-delay", "5"}) == "unknown option '-delay'; did you mean --delay?");
    CHECK(tool.meant({"-delay=5"}) == strings{"--delay=5"});
    CHECK(tool.check({"-delayed"}).empty());
    CHECK(tool.delimiter == "elayed");
}

TEST_CASE("a missing or repeated value is named") {
    CHECK(small_tool().complaint({"q", "--delay"}) == "--delay needs a value (TIME)");
    CHECK(small_tool().complaint({"-da", "-db"}) == "--delimiter can be given only once");
}

TEST_CASE("an unknown letter among short options is no operand") {
    CHECK(small_tool().complaint({"-qx", "q"}).starts_with("unknown option '-qx'"));
    CHECK(small_tool(true).complaint({"q", "-qx", "cat"}).starts_with("unknown option '-qx'"));
    CHECK(small_tool(true).complaint({"-5", "--", "cat"}).starts_with("unknown option '-5'"));
    CHECK(small_tool(true).check({"--", "-5", "cat"}) == strings{"-5", "cat"});
}

TEST_CASE("what may be a password is not shown") {
    small_tool tool;
    for (const char* secret : {"-pHunter2", "-p4711", "--pass=hunter"}) {
        CHECK(tool.complaint({secret}).find("unter") == std::string::npos);
        CHECK(tool.complaint({secret}).find("4711") == std::string::npos);
    }
    CHECK(tool.meant({"-pHunter2"}).empty());
}

TEST_CASE("a pasted long dash is no queue") {
    small_tool tool;
    CHECK(tool.complaint({"–delay", "5"}) ==
          "'–delay' starts with a long dash; did you mean --delay?");
    CHECK(tool.meant({"—q"}) == strings{"-q"});
    CHECK(tool.complaint({"q", "body", "—delay=5"}).find("did you mean --delay?") !=
          std::string::npos);
    CHECK(tool.complaint({"–mails"}) ==
          "'–mails' starts with a long dash; put -- before a QUEUE that starts with '-'");
    CHECK(tool.complaint({"--", "–mails"}) == "no fault");
    CHECK(tool.complaint({"q", "–mails", "– item"}) == "no fault");
}

TEST_CASE("an option is no value of another: a variable was not set") {
    CHECK(small_tool().complaint({"--delay", "--quiet", "q"}) ==
          "--delay needs a value, but --quiet is an option");
    CHECK(small_tool().complaint({"-d", "--x"}) == "no fault");
    CHECK(small_tool().complaint({"-d", "-q"}) == "no fault");
}

TEST_CASE("a command's options are its own") {
    small_tool worker(true);
    const strings right{"q", "grep", "--delay=", "-delay", "–delay"};
    CHECK(worker.check(right) == right);
    CHECK(worker.complaint({"q", "—delay"}).find("long dash") != std::string::npos);
    CHECK(worker.complaint({"-mails", "grep", "-x"}).starts_with("unknown option '-mails'; put"));
}

TEST_CASE("near names") {
    const strings names{"exit-when-empty", "exit-when-idle", "retry", "json"};
    CHECK(nearest_name("rtery", names) == "retry");
    CHECK(nearest_name("exit-on-empty", names) == "exit-when-empty"); // a synonym
    CHECK(nearest_name("retrieve", names).empty());
    CHECK(nearest_name("exit-when", names).empty()); // two
    CHECK(nearest_name("exit-when-i", names) == "exit-when-idle");
    CHECK(nearest_name("jsn", names) == "json");
    CHECK(nearest_name("js", names).empty());
    CHECK(nearest_name("jxxn", names).empty());
}

TEST_CASE("a command line is corrected only if the name leaves no doubt") {
    CHECK(is_surely_meant("jsno", "json"));
    CHECK(is_surely_meant("exit-when-i", "exit-when-idle"));
    CHECK(is_surely_meant("concurrency", "jobs"));
    CHECK_FALSE(is_surely_meant("confirm", "confirm-timeout"));
    CHECK_FALSE(is_surely_meant("files", "fields"));
    CHECK_FALSE(is_surely_meant("tty", "ttl"));
    CHECK_FALSE(is_surely_meant("stop", "top"));
}
