#include <common/units/time_point.hpp>

#include <doctest/doctest.h>

#include <tools/support/scoped_environment.hpp>
#include <tools/support/temporary_folder.hpp>

#include <ctime>

using taskwire::tools::parse_time_point;

namespace {

/// Milliseconds since 1970.
std::int64_t instant_ms(const char* text) {
    const auto time = parse_time_point(text);
    CHECK(time.error_or("") == "");
    return time.value().time_since_epoch().count();
}

} // namespace

TEST_CASE("times of the command line") {
    CHECK(instant_ms("1970-01-01T00:00Z") == 0);
    CHECK(instant_ms("2026-12-24T18:00Z") == 1'798'135'200'000);
    CHECK(instant_ms("2026-12-24 18:00:01Z") == 1'798'135'201'000);
    CHECK(instant_ms("2026-12-24T18:00:01.25Z") == 1'798'135'201'250);
    CHECK(instant_ms("2026-12-24T18:00:01.123456Z") == 1'798'135'201'123);
    CHECK(instant_ms("2026-12-24T19:30+01:30") == 1'798'135'200'000);
    CHECK(instant_ms("2026-12-24T13:00-0500") == 1'798'135'200'000);
    CHECK(instant_ms("2028-02-29T00:00Z") == 1'835'395'200'000);
    CHECK(instant_ms("9999-12-31T00:00Z") == 253'402'214'400'000);
}

TEST_CASE("a time without an offset is local") {
    const scoped_environment zone("TZ", "CET-1CEST,M3.5.0,M10.5.0/3");
    ::tzset();
    CHECK(instant_ms("2026-12-24T19:00") == 1'798'135'200'000);
    CHECK(instant_ms("2026-07-01T02:00") == instant_ms("2026-07-01T00:00Z"));
}

TEST_CASE("a local time is refused if its zone is missing") {
    taskwire::tools::test::temporary_folder zones;
    zones.file("notes", "not a zone", 0644);
    const scoped_environment folder("TZDIR", zones.path().c_str());
    for (const char* name : {"Europe/Berlin", ":Europe/Berlin", "CET", "Etc/GMT+5", "GB-Eire",
                             "+02:00", "notes", "/nonexistent/zone"}) {
        const scoped_environment zone("TZ", name);
        CHECK_MESSAGE(parse_time_point("2020-07-01 12:00").error_or("").find("was not found") !=
                          std::string::npos,
                      std::string(name));
        CHECK(instant_ms("2020-07-01T12:00+02:00") == 1'593'597'600'000);
    }
}

TEST_CASE("a zone is a file, a POSIX rule, or UTC") {
    // RFC 8536, version 1: no transitions and one type, "TWO", 7200 s east of UTC.
    const std::string two_east =
        "TZif" + std::string(32, '\0') + std::string("\0\0\0\1\0\0\0\4\0\0\x1c\x20\0\0TWO\0", 18);
    taskwire::tools::test::temporary_folder zones;
    const std::string path = zones.file("Two", two_east, 0644);
    const scoped_environment folder("TZDIR", zones.path().c_str());
    for (const char* name : {"Two", ":Two", path.c_str(), "EET-2", "<+02>-2"}) {
        const scoped_environment zone("TZ", name);
        CHECK(instant_ms("2020-07-01 12:00") == instant_ms("2020-07-01T10:00Z"));
    }
    for (const char* name : {"", "UTC", "Etc/UTC", ":GMT", "UTC0"}) {
        const scoped_environment zone("TZ", name);
        CHECK(instant_ms("2020-07-01 12:00") == instant_ms("2020-07-01T12:00Z"));
    }
}

TEST_CASE("what is not a time") {
    CHECK(parse_time_point("tomorrow").error_or("") ==
          "'tomorrow' is not a time such as 2026-12-24T18:00Z");
    for (const char* text :
         {"", "2026-12-24", "18:00", "2026-12-24T18", "2026-12-24T24:00Z", "2026-13-24T18:00Z",
          "2026-02-29T18:00Z", "2026-12-24T18:00Y", "2026-12-24T18:00Z ", "2026-12-24T18:00:61Z",
          "2026-12-24T18:00:00.Z", "26-12-24T18:00Z", "2026-12-24T18:00+1", "+026-12-24T18:00Z"}) {
        CAPTURE(text);
        CHECK(parse_time_point(text).error_or("").find("is not a time") != std::string::npos);
    }
    CHECK_FALSE(parse_time_point("tomorrow").has_value());
}

TEST_CASE("a foreign timestamp of any size is formatted") {
    using taskwire::tools::format_utc_time;
    CHECK(format_utc_time(1'798'135'200) == "2026-12-24T18:00:00Z");
    CHECK(format_utc_time(1'798'135'200'000) == "58950-08-21T00:00:00Z");
    CHECK(format_utc_time(1'798'135'200'000'000'000) == "1798135200000000000");
}
