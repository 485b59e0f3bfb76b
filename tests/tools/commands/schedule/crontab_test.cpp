#include <commands/schedule/cron_expression.hpp>
#include <commands/schedule/crontab.hpp>
#include <common/cli/usage_error.hpp>
#include <common/units/time_point.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::schedule {
namespace {

/// Each of `times` after the first must be the next run after the one before it. All are in UTC.
void check_runs(const std::string& expression, const char* zone_name,
                const std::vector<std::string>& times) {
    CAPTURE(expression);
    const recurrence rule = parse_entry(expression, zone::named(zone_name), "q", "").when;
    for (std::size_t index = 1; index < times.size(); ++index) {
        const auto start = parse_time_point(times[index - 1] + "Z");
        REQUIRE(start.has_value());
        const instant next = rule.next(std::chrono::floor<std::chrono::seconds>(*start));
        CHECK(format_utc(next) == times[index] + ":00Z");
    }
}

std::vector<entry> entries_of(std::string_view text) {
    std::vector<std::string> warnings;
    return parse_crontab(text, "file", {}, warnings).entries;
}

std::string key_of(std::string_view text) {
    return entries_of(text).at(0).key;
}

TEST_CASE("Quartz's numeric weekdays are refused, and shown as names") {
    for (const auto& [numbers, names] : {std::pair<std::string, std::string>{"2-6", "mon-fri"},
                                         {"1,07", "sun,sat"},
                                         {"mon,4", "mon,wed"},
                                         {"6L", "friL"},
                                         {"L6", "friL"},
                                         {"2#1", "mon#1"},
                                         {"2-6/2", "mon-fri/2"},
                                         {"2/2", "mon-sat/2"}}) {
        const std::string error = check_weekday_numbers("0 3 ? * " + numbers);
        CHECK(error.find("write '0 3 ? * " + names + "' if") != std::string::npos);
        CHECK(error.find("or '0 3 * * " + numbers + "' if") != std::string::npos);
        CHECK(entries_of("0 3 ? * " + names + " q").size() == 1);
    }
    for (const char* each : {"0 3 * * 2-6", "0 3 1 * ?", "0 3 ? * mon#1", "0 3 ? * */2",
                             "0 3 ? * mon/2", "0 3 ? * 0-4", "@every 5s"})
        CHECK(check_weekday_numbers(each).empty());
}

TEST_CASE("a Quartz entry is skipped only beside other entries") {
    std::vector<std::string> warnings;
    const crontab table = parse_crontab("@daily a\n0 3 ? * 2 b", "file", {}, warnings);
    CHECK(table.entries.size() == 1);
    CHECK(table.errors.at(0).starts_with("file:2: day of week"));
    CHECK_THROWS_AS(entries_of("0 3 ? * 2 b"), usage_error);
}

TEST_CASE("a fixed time that the clock skips runs after the gap") {
    check_runs("30 2 * * *", "Europe/Berlin",
               {"2027-03-27T01:30", "2027-03-28T01:00", "2027-03-29T00:30"});
    check_runs("0,30 2,3 * * *", "Europe/Berlin",
               {"2027-03-28T00:59:59", "2027-03-28T01:00", "2027-03-28T01:30"});
    check_runs("30 2 * * *", "America/New_York",
               {"2027-03-13T07:30", "2027-03-14T07:00", "2027-03-15T06:30"});
    check_runs("15 2 * * *", "Australia/Lord_Howe",
               {"2027-10-01T15:45", "2027-10-02T15:30", "2027-10-03T15:15"});
}

TEST_CASE("a fixed time that the clock repeats runs once") {
    check_runs("30 2 * * *", "Europe/Berlin",
               {"2027-10-30T00:30", "2027-10-31T00:30", "2027-11-01T01:30"});
    check_runs("30 2 * * *", "Europe/Berlin", {"2027-10-31T01:10", "2027-11-01T01:30"});
    check_runs("0 3 * * *", "Europe/Berlin", {"2027-10-30T01:00", "2027-10-31T02:00"});
    check_runs("30 1 * * *", "America/New_York",
               {"2027-11-06T05:30", "2027-11-07T05:30", "2027-11-08T06:30"});
    check_runs("45 1 * * *", "Australia/Lord_Howe",
               {"2027-04-02T14:45", "2027-04-03T14:45", "2027-04-04T15:15"});
}

TEST_CASE("wildcards follow the clock through both changes") {
    check_runs("30 * * * *", "Europe/Berlin", {"2027-03-28T00:30", "2027-03-28T01:30"});
    check_runs("*/30 2 * * *", "Europe/Berlin", {"2027-03-27T01:30", "2027-03-29T00:00"});
    check_runs("*/30 2 * * *", "Europe/Berlin",
               {"2027-10-31T00:30", "2027-10-31T01:00", "2027-10-31T01:30", "2027-11-01T01:00"});
    check_runs("@hourly", "America/New_York", {"2027-03-14T06:00", "2027-03-14T07:00"});
    check_runs("@hourly", "America/New_York", {"2027-11-07T05:00", "2027-11-07T06:00"});
    check_runs("15 * * * *", "Australia/Lord_Howe", {"2027-10-02T14:45", "2027-10-02T16:15"});
    check_runs("45 * * * *", "Australia/Lord_Howe", {"2027-04-03T14:45", "2027-04-03T15:15"});
}

TEST_CASE("29 February comes in leap years only") {
    check_runs("0 0 29 feb *", "UTC", {"2093-01-01T00:00", "2096-02-29T00:00", "2104-02-29T00:00"});
    check_runs("0 0 29 2 */7", "UTC", {"2088-02-29T00:00", "2128-02-29T00:00"});
}

TEST_CASE("either day field is enough, unless one starts with a star") {
    check_runs("0 0 13 * fri", "UTC", {"2027-01-08T00:00", "2027-01-13T00:00", "2027-01-15T00:00"});
    check_runs("0 0 */2 * fri", "UTC", {"2027-01-01T00:00", "2027-01-15T00:00"});
    check_runs("0 0 1-31 * fri", "UTC", {"2027-01-01T00:00", "2027-01-02T00:00"});
}

TEST_CASE("a period is aligned to the epoch in every zone") {
    check_runs("@every 7h", "Asia/Kolkata",
               {"1970-01-01T20:59", "1970-01-01T21:00", "1970-01-02T04:00"});
}

TEST_CASE("the body is the rest of the line, and a zone applies to the lines below it") {
    const auto entries = entries_of(" # note\n\n@DAILY a\ncron_tz = \"europe/berlin\"\n"
                                    "\t0\t1 * * *  B \t x='1'  % # y ");
    REQUIRE(entries.size() == 2);
    CHECK(entries[0].body.empty());
    CHECK(entries[0].when.local.name() == "UTC");
    CHECK(entries[1].queue == "B");
    CHECK(entries[1].body == "x='1'  % # y ");
    CHECK(entries[1].when.local.name() == "Europe/Berlin");
}

TEST_CASE("quotes allow any name for a queue") {
    CHECK(entries_of("@daily 'my q' 'b'").at(0).queue == "my q");
    CHECK(entries_of("@daily 'my q' 'b'").at(0).body == "'b'");
    CHECK(entries_of("* * * * * 'mon'").at(0).queue == "mon");
}

TEST_CASE("a task's id depends on the meaning of its entry, and is the same in every release") {
    CHECK(entries_of("@every 1m q b").at(0).task_id(instant{}) ==
          "65669e73998aed58-19700101T000000Z");
    CHECK(key_of("@daily q b") == "0847944fdd9cb75d");
    CHECK(key_of("0 0 * JAN Fri-Sunday q") == key_of("00  0 * 1 0,5,6 q"));
    for (const char* other :
         {"@hourly q b", "@daily r b", "@daily q c", "CRON_TZ=Asia/Tokyo\n@daily q b"})
        CHECK(key_of(other) != key_of("@daily q b"));
    CHECK(entries_of("@daily q\n@midnight q").size() == 1);
}

TEST_CASE("days can be counted within their month") {
    check_runs("0 0 L * ?", "UTC", {"2028-01-31T00:00", "2028-02-29T00:00", "2028-03-31T00:00"});
    check_runs("0 0 ? * mon#1", "UTC", {"2027-03-01T00:00", "2027-04-05T00:00"});
    check_runs("0 0 * * friL", "UTC", {"2027-12-01T00:00", "2027-12-31T00:00", "2028-01-28T00:00"});
    check_runs("0 0 * feb 7#5", "UTC", {"2088-02-29T00:00", "2128-02-29T00:00"});
    CHECK(key_of("0 0 ? * friL q") == key_of("0 0 * * L5 q"));
}

TEST_CASE("a name identifies an entry within its queue") {
    CHECK(key_of("a: @daily q b") == "6d2c1e1e7071e3c4");
    for (const char* same : {"a:\t0 1 * * * q x: y", "a:0 1 * * * q", " a : @hourly q x=1"})
        CHECK(key_of(same) == key_of("a: @daily q b"));
    CHECK(entries_of("2nd:db: @daily q").at(0).name == "2nd:db");
    CHECK(entries_of("a: @daily q\nb: @daily q\na: @daily r").size() == 3);
    CHECK(entries_of("a: @daily q\n@daily q").size() == 1);
    CHECK(entries_of("@daily q\na: @daily q").size() == 1);
    CHECK_THROWS_WITH(entries_of("a: @daily q\na: @hourly q"),
                      doctest::Contains("file:2: line 1 already has the name 'a'"));
}

TEST_CASE("a line that was probably meant otherwise draws a warning") {
    const auto warning_count = [](const std::string& rest) {
        std::vector<std::string> warnings;
        CHECK(parse_crontab("0 3 * * * " + rest, "file", {}, warnings).entries.size() == 1);
        return warnings.size();
    };
    for (const std::string doubtful :
         {"/usr/bin/flock -n x", "~/sync", "$HOME/x", "./x", "backup.sh", "root x", "cd /x",
          "test -x y", "A=1 x", "Europe/Amsterdam q", "UTC q", "mon#1 q", "q body "})
        CHECK_MESSAGE(warning_count(doubtful) == 1, doubtful);
    for (const std::string plain :
         {"q /bin/x >y", "'/x'", "team/reports", "test", "japan", "mail", "SQL", "q "})
        CHECK_MESSAGE(warning_count(plain) == 0, plain);
}

TEST_CASE("a mistake names its line and field") {
    const std::vector<std::pair<std::string, std::string>> mistakes{
        {"60 * * * * q", "minute: '60'"},
        {"1, * * * * q", "minute: ''"},
        {"*/0 * * * * q", "minute: the step '0'"},
        {"*/90 * * * * q", "minute: the step '90'"},
        {"0 22-2 * * * q", "hour: the range '22-2' runs backwards; write 22-23,0-2"},
        {"0 0 0 * * q", "day of month: '0'"},
        {"0 0 30 2 * q", "day of month: that month"},
        {"0 0 * ju * q", "month: 'ju'"},
        {"0 0 * * q", "day of week: 'q'"},
        {"0 0 *", "month is missing"},
        {"* * * * * * q", "QUEUE: '*'"},
        {"@daily # note", "QUEUE is missing"},
        {"@daily " + std::string(250, 'q'), "QUEUE is too long"},
        {"@every 1500ms q", "@every: '1500ms'"},
        {"@every 0s q", "@every: '0s'"},
        {"@every 5 minutes q", "QUEUE: 'minutes'"},
        {"@every 1h 30m q", "QUEUE: '30m'"},
        {"0 0 12 * * MON q", "QUEUE: 'MON'"},
        {"@daily 'my q", "the closing '"},
        {"0 0 LW * * q", "day of month: 'LW'"},
        {"0 0 * * L q", "day of week: 'L' is not like"},
        {"0 0 * * mon#6 q", "day of week: 'mon#6'"},
        {"0 0 * * mail", "day of week: 'mail'"},
        {"0 0 12 ? * MON q", "month: '?' is only for days"},
        {"0 0 12 * * ? q", "QUEUE: '?'"},
        {"nightly 0 0 * * * q a:b", "'nightly' is neither WHEN nor a name"},
        {"my job: @daily q", "NAME: 'my job'"},
        {"02:30 q", "minute: '02:30'"},
        {"CRON_TZ=right/UTC", "unknown time zone"},
        {"@reboot q", "'@reboot' is not"},
        {"MAILTO=ann", "only CRON_TZ"},
        {"CRON_TZ=Europe", "unknown time zone"},
        {"CRON_TZ=US/Nowhere",
         "unknown time zone 'US/Nowhere'; use a name such as Europe/Berlin, or install tzdata (for "
         "a name such as US/Eastern, tzdata-legacy)"},
        {"CRON_TZ=UTC+2", "unknown time zone"},
        {"CRON_TZ=", "unknown time zone"}};
    for (const auto& each : mistakes) {
        const std::string expected = "file:2: " + each.second;
        CHECK_THROWS_WITH_AS(entries_of("\n" + each.first), doctest::Contains(expected.c_str()),
                             usage_error);
    }
}

} // namespace
} // namespace taskwire::tools::schedule
