#include <common/input/input_reader.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace taskwire::tools {

namespace {

/// Returns one line for each record: its body, or `LINE: fault` if it is refused. A fault that ends
/// the input comes last.
std::string read_in_pieces(const input_options& options, std::string_view text, std::size_t size,
                           std::string& warnings) {
    input_reader reader(options);
    std::string result;
    for (bool is_last = false; !is_last; text.remove_prefix(std::min(size, text.size()))) {
        is_last = text.empty();
        const record_batch& batch = reader.read(text.substr(0, size), more_after(text.size()));
        for (const record& each : batch.records)
            if (each.too_large)
                result += std::string(each.begins ? "<" : "")
                              .append(each.framed)
                              .append(each.ends ? ">" : "");
            else
                result += (each.fault.empty() ? std::string(each.body)
                                              : std::to_string(each.line) + ": " + each.fault) +
                          "\n";
        for (const std::string& each : batch.warnings)
            warnings += each + "\n";
        if (batch.fault)
            return result + batch.fault->problem + "; " + batch.fault->remedy;
    }
    return result;
}

struct read_result {
    std::string tasks;
    std::string warnings;

    bool mentions(std::string_view text) const { return tasks.find(text) != std::string::npos; }
};

read_result read_text(const input_options& options, std::string_view text) {
    read_result whole;
    read_result cut;
    whole.tasks = read_in_pieces(options, text, text.size(), whole.warnings);
    cut.tasks = read_in_pieces(options, text, 1, cut.warnings);
    CHECK(cut.tasks == whole.tasks);
    CHECK(cut.warnings == whole.warnings);
    return whole;
}

read_result read_csv(std::string_view text, csv_options options = {}) {
    return read_text({.format = input_format::csv, .csv = std::move(options)}, text);
}

read_result read_records(std::string_view text) {
    return read_text({.format = input_format::json_records}, text);
}

read_result read_records_at(const std::string& path, std::string_view text) {
    input_options options{.format = input_format::json_records};
    REQUIRE_NOTHROW(options.records_at = parse_json_path(path).value());
    return read_text(options, text);
}

std::string as_utf16(std::u16string_view text, bool is_big_endian) {
    std::string bytes;
    for (const char16_t unit : text)
        for (const unsigned shift : {is_big_endian ? 8U : 0U, is_big_endian ? 0U : 8U})
            bytes += static_cast<char>(unit >> shift);
    return bytes;
}

} // namespace

TEST_CASE("a table gives the same tasks however it is saved") {
    for (const char* each :
         {"name,n\nAnn,007\nBö,\n", "name;n\r\nAnn;007\r\nBö;", "name\tn\rAnn\t007\rBö\t\r",
          "\ufeffname,n\nAnn,007\nBö,\n", "sep=:\nname:n\nAnn:007\nBö:\n",
          R"("name","n")"
          "\n"
          R"("Ann","007")"
          "\n"
          R"("Bö","")",
          "\n\nname,n\r\r\nAnn,007\n,\n  \nBö,\n\n", " name , n ,,\nAnn,007,,\nBö,,,\n",
          ",name,n\n,Ann,007\n,Bö,\n", "Guests\nname,n\nAnn,007\nBö,\n",
          "Guests;\n;\nname;n\nAnn;007\nBö;\n", "Guests, 2026\nby Bo\n\nname;n\nAnn;007\nBö;\n",
          "name,n\nAnn,007\n\ufeffname,n\nBö,\n"}) {
        CAPTURE(each);
        CHECK(read_csv(each).tasks == R"({"name":"Ann","n":"007"})"
                                      "\n"
                                      R"({"name":"Bö","n":""})"
                                      "\n");
    }
    CHECK(read_csv("").tasks.empty());
    CHECK(read_csv("a,b\n").tasks.empty());
}

TEST_CASE("a lone surrogate in UTF-16 spoils only its own row") {
    const std::u16string_view text = u"\ufeffa,b\n1,\xd83d\n2,🙂\n3,\xde42\n4,é\n5,\xd83d";
    for (const bool is_big_endian : {false, true}) {
        const auto refusal = [](int line) {
            return std::to_string(line) + ": column 2 is not UTF-8; " +
                   std::string(encoding_remedy) + "\n";
        };
        CHECK(read_csv(as_utf16(text, is_big_endian)).tasks ==
              refusal(2) + R"({"a":"2","b":"🙂"})" + "\n" + refusal(4) + R"({"a":"4","b":"é"})" +
                  "\n" + refusal(6));
    }
}

TEST_CASE("UTF-16 without a byte order mark gives no task, and the message names both causes") {
    const auto check_refusal = [](const input_options& options, std::u16string_view text) {
        for (const bool is_big_endian : {false, true}) {
            const std::string bytes = as_utf16(text, is_big_endian);
            std::string warnings;
            const std::string tasks = read_in_pieces(options, bytes, bytes.size(), warnings);
            CAPTURE(tasks);
            CHECK(tasks.starts_with("the input contains a NUL byte; if it is UTF-16"));
            CHECK(tasks.find("-print0, give -0") != std::string::npos);
        }
    };
    for (const auto* text :
         {u"a,b\r\n1,2\r\n", u"no newline", u"\nx", u"да\nнет\n", u"日本\n中国\n"}) {
        check_refusal({}, text);
        check_refusal({.format = input_format::jsonl}, text);
        check_refusal({.format = input_format::csv}, text);
        check_refusal({.format = input_format::csv, .csv = {.lacks_header = true}}, text);
    }
    input_options records{.format = input_format::json_records};
    for (const auto* text : {u"[1,2]", u"{\"a\":[1]}\n", u"\"日本\""})
        check_refusal(records, text);
    REQUIRE_NOTHROW(records.records_at = parse_json_path(".a").value());
    check_refusal(records, u"{\"a\":[1]}\n");
}

TEST_CASE("a later line, row or record with a NUL byte is refused alone") {
    using namespace std::string_literals;
    const std::string refusal = "2: the input contains a NUL byte; "s.append(nul_remedy) + "\n";
    CHECK(read_text({}, "a\nb\0c\nd\n"s).tasks == "a\n" + refusal + "d\n");
    CHECK(read_csv("a,b\n1,x\0y\n2,z\n"s).tasks == refusal + R"({"a":"2","b":"z"})" + "\n");
    CHECK(read_records("1\n\"x\0\"\n3\n"s).tasks == "1\n" + refusal + "3\n");
    CHECK(read_text({.records = {.cut = framing::delimiter, .delimiter = "\n"}}, "a\0\nb\0c\n"s)
              .tasks == "a\0\nb\0c\n"s);
}

TEST_CASE("skipped titles and headers are reported") {
    CHECK(read_csv("Guests\n\na,b\n1,2\n").warnings.starts_with("line 3 is the header"));
    CHECK(read_csv("Source,Bank\n\nland,2001,2002,2003,2004\nPeru,1,2,3,4\n")
              .warnings.starts_with("line 3 is the header"));
    CHECK(read_csv("a,b\n1,2\na,b\n").warnings.starts_with("line 3 repeats the header"));
    CHECK(read_csv("a,b\n1,2\n").warnings.empty());
}

TEST_CASE("separators inside values do not mislead the detection") {
    CHECK(read_csv("a;b\n1,5;2,5\n").tasks == R"({"a":"1,5","b":"2,5"})"
                                              "\n");
    CHECK(read_csv("a,b\n\"x;\r\n\"\"y\",5\" nail\n").tasks == R"({"a":"x;\r\n\"y","b":"5\" nail"})"
                                                               "\n");
    CHECK(read_csv("name\nAnn\nSmith, Bo\nCy\n").mentions(R"({"name":"Smith, Bo"})"));
}

TEST_CASE("an ambiguous table names the line, the cause and the option") {
    const std::pair<const char*, const char*> cases[] = {
        {"a,b;c\n1,2;3\n",
         "line 1: the separator could be ',' or ';'; choose one with --separator"},
        {"a,b,a\n1,2,3\n",
         "line 1: columns 1 and 3 have the same name, 'a'; if this line is a task, give "
         "--no-header; if it is the header, name all columns with --columns"},
        {"1.5,0,0\n1.6,0,1\n", "have the same name, '0'; if this line is a task, give --no-header"},
        {"a,b\n0,x,y\n1,z,w\n", "line 1: the header has fewer cells than most rows; name all"},
        {"a,b,\n1,2,\n1,2,3,\n1,2,\n", "3: the row has a value in column 3, which has no name"},
        {"a,\nx,y\nz,w\n", "give --header-line N with the line number of the header"},
        {"name,\nann,x\n", "this line has only one name"},
        {"Staff list,,May\n,,\nname,city,age\nBob,Oslo,3\n", "a title, give --header-line 3,"},
        {"name\nSmith, Ann\nLee, Bo\n", "even if there is only one column"},
        {"a,b\n\"x\ny\",2\n3\n", "4: the row has only 1 of 2 cells; give --ragged"},
        {"a,b\n1,2\n1,2,3\n1,2\n", "3: the row has a value in column 3, which has no name"},
        {"a,b\n1,2\nB\xf6,2\n", "3: column 1 is not UTF-8; give --encoding"},
        {"\xe4,b\n1,2\n", "line 1: the header is not UTF-8; give --encoding"},
        {"a,b\n1,2\n\"3,4\n5,6\n", "3: a quote is not closed"},
        {"a,b\n1,2\n\"3\"x,4\n", "3: text follows a closing quote"},
        {"[{\"a\":1,\"b\":2}]", "stdin is JSON, not CSV; use --records"},
        {"\x1f\x8b\x08", "pipe it through zcat"},
        {"PK\3\4", "stdin is a workbook"}};
    for (const auto& each : cases) {
        const read_result result = read_csv(each.first);
        CHECK_MESSAGE(result.mentions(each.second), result.tasks);
    }
}

TEST_CASE("doubt about line 1 gives a warning, and --header-line settles it") {
    std::vector<std::string> titles{"Report:,Customers\nOwner:,Sales\n,\n", "Report,Customers\n\n",
                                    "Report:,Customers\n"};
    for (const char* note : {"a b\n", "a,\n", "#a\n", "a:,b\n"}) {
        std::string& notes = titles.emplace_back();
        for (int count = 0; count < 31; ++count)
            notes += std::string(note).insert(1, std::to_string(count));
    }
    for (const std::string& title : titles) {
        const std::string text = title + "name,mail\nAnn,a@x\nBo,b@x\n";
        CAPTURE(text);
        CHECK(read_csv(text).tasks.starts_with('{'));
        CHECK(read_csv(text).warnings.ends_with(
            "give --header-line N; --header-line 1 confirms the header\n"));
        const auto line = static_cast<std::uint64_t>(std::ranges::count(title, '\n')) + 1;
        CHECK(read_csv(text, {.header_line = line}).tasks.starts_with(R"({"name":"Ann",)"));
    }
    CHECK(read_csv("host,,team\ngate,,ops\nweb1,,shop\nweb2,,shop\n")
              .tasks.starts_with(R"({"host":"gate",)"));
}

TEST_CASE("a rectangular table gives exactly its rows, wherever it has empty rows or pauses") {
    std::mt19937 random(1); // NOLINT(cert-*): the same tables in each run
    std::vector<std::string> names{"id", "first name", "Price [$]", "2024", "#", "Owner:", "a.b"};
    const std::vector<std::string> values{
        "",        "web",    "latest", "red shoes", "16.2", "NA",    "#1001",
        "a@b.org", "/tmp/a", "Total:", " x",        "1,5",  "a;b;c", "x|y"};
    for (int round = 0; round < 1000; ++round) {
        std::ranges::shuffle(names, random);
        const std::size_t width = 1 + (random() % 5);
        if (width == 1 && names.front().find(' ') != std::string::npos)
            continue; // above an empty row, this is a title
        const char separator = usual_separators[random() % 4];
        const std::string_view special =
            width == 1 ? usual_separators : std::string_view(&separator, 1);
        std::string text = names.front();
        for (std::size_t column = 1; column < width; ++column)
            text += separator + names[column];
        text += '\n';
        std::string expected;
        for (auto count = random() % (round % 8 == 0 ? 40 : 8); count > 0; --count) {
            while (random() % 4 == 0)
                text += std::string((random() % 2) * (width - 1), separator) + "\n";
            std::string task;
            bool is_empty = true;
            for (std::size_t column = 0; column < width; ++column) {
                const std::string& value = values[random() % values.size()];
                is_empty = is_empty && value.empty();
                text +=
                    value.find_first_of(special) == std::string::npos ? value : '"' + value + '"';
                text += column + 1 < width ? separator : '\n';
                task += (column == 0 ? "{\"" : ",\"") + names[column] + "\":\"" + value + '"';
            }
            expected += is_empty ? "" : task + "}\n";
        }
        CAPTURE(text);
        const std::size_t cut = random() % text.size();
        csv_options options;
        if (std::count(names.begin(), names.begin() + std::ptrdiff_t(width), "2024") > 0) {
            REQUIRE(read_csv(text).tasks.starts_with("line 1: the header looks like data"));
            options.header_line = 1;
        }
        input_reader reader({.format = input_format::csv, .csv = options});
        std::string tasks;
        const auto read = [&](std::string_view chunk, more_input more) {
            const record_batch& batch = reader.read(chunk, more);
            REQUIRE_FALSE(batch.fault);
            for (const record& each : batch.records)
                tasks.append(each.body).append(each.fault).append("\n");
        };
        read(text.substr(0, cut), round % 3 == 0 ? more_input::paused : more_input::expected);
        read(text.substr(cut), more_input::none);
        REQUIRE(tasks == expected);
    }
}

TEST_CASE("the header decides the separator") {
    for (const std::string title : {"", "Sales, May\n\n"})
        CHECK(read_csv(title + "a;b, EUR\n\"x;y\";1,5\n\"z;y\";2,5\n\"z;x\";3,5\n")
                  .mentions(R"({"a":"x;y",)"));
    CHECK(read_csv("id,tags\n1,a;b;c,\n2,d;e;f,\n").mentions(R"({"id":"1","tags":"a;b;c"})"));
    const std::string text = "a,b,c\nx,\"1,5\"\t,\"2\"\t\ny,\"3\"\t,\"4\"\t\nz,\"5\"\t,\"6\"\t\n";
    CHECK(read_csv(text).tasks.starts_with(R"({"a":"x","b":"1,5","c":"2"})"));
    CHECK(read_csv(text).warnings.starts_with("line 2: spaces and tabs after a closing quote"));
    CHECK(read_csv(text, {.quoting = csv_quoting::on}).tasks.starts_with("2: text follows"));
}

TEST_CASE("advice has a line number only if the table starts there") {
    const std::string settings = "[Run],,\nVersion,4,\nBy,lab,\nKit,A,\nLanes,2,\n,,\n[Data],,\n";
    CHECK(read_csv(settings + "id,organ,lab\nS1,lung,x\nS2,skin,y\n").mentions("--header-line 8;"));
    CHECK(read_csv("#1,\nOwner:,Bo\n,\n2024,2025\n1,2\n").mentions("with the line number"));
    std::string comments;
    for (int count = 0; count < 30; ++count)
        comments += "# a note\n";
    for (const std::string& each :
         {settings, comments + "a,b\n1,2\n", std::string("host,team\ngate,ops,x\nweb1,shop,y\n")})
        CHECK(read_csv(each).mentions("--header-line N with the line number"));
}

TEST_CASE("a header that looks like data is refused, and one without rows is reported") {
    for (const char* each :
         {"logo,https://x.org/a\nmap,none\n", "ann@x.org\nbo@x.org\n", "/srv/a\n/opt/b\n",
          "C:\\a\nD:\\b\n", "in/a.jpg\nout/b.png\n", "a.jpg\nb.jpg\n", "in/a\nin/b\n",
          "ann,3\nbo,4\n", "#f00,3\n#0f0,4\n"}) {
        CAPTURE(each);
        CHECK(read_csv(each).tasks.starts_with("line 1: the header looks like data"));
        CHECK(read_csv(each).mentions("--no-header"));
        CHECK(read_csv(each).mentions("--header-line 1"));
        CHECK(std::ranges::count(read_csv(each, {.header_line = 1}).tasks, '\n') == 1);
        CHECK(read_csv(each, {.header_line = 1}).warnings.empty());
        CHECK(std::ranges::count(read_csv(each, {.lacks_header = true}).tasks, '\n') == 2);
    }
    CHECK(read_csv("ann,3\nbo,4\n", {.columns = {"name", "count"}}).mentions("looks like data"));
    CHECK(read_csv("sea,photo\n").warnings.find("give --no-header") != std::string::npos);
    CHECK(read_csv("km/h,user.id,@type,hits@10\n1,2,a,3\n").warnings.empty());
    CHECK(read_csv("").warnings.empty());
    CHECK(read_csv("\n").warnings.starts_with("the input has no header"));
}

TEST_CASE("a repeated header is recognised by its cells") {
    for (const std::string header : {"\ufeff\"a\",\"b\"\r\n", " a , b ,\n"}) {
        const std::string text = "a,b\n1,2\n" + header + "3,4\n";
        for (const csv_options& each : {csv_options{}, csv_options{.columns = {"x", "y"}}}) {
            CHECK(read_csv(text, each).tasks == read_csv("a,b\n1,2\n3,4\n", each).tasks);
            CHECK(read_csv(text, each).warnings.ends_with("repeats the header, and is skipped\n"));
        }
    }
    CHECK(read_csv("url\na\nurl\n").mentions(R"({"url":"url"})"));
    CHECK(read_csv("url\na\nurl\n").warnings.starts_with("line 3 repeats the header, but"));
    CHECK(read_csv("0,1\n1,0\n", {.header_line = 1}).mentions(R"({"0":"1","1":"0"})"));
    CHECK(read_csv("a,b\nb,b\n").mentions(R"({"a":"b","b":"b"})"));
}

TEST_CASE("a header in another order stops the input, and --header-line continues there") {
    const std::string text = "a,b\n1,2\n\ufeff\"b\",a\n3,4\n";
    CHECK(read_csv(text).tasks.starts_with("{\"a\":\"1\",\"b\":\"2\"}\nline 3: the header is"));
    CHECK(read_csv(text).tasks.ends_with("--header-line 3"));
    CHECK(read_csv(text, {.header_line = 3}).tasks == "{\"b\":\"3\",\"a\":\"4\"}\n");
}

TEST_CASE("a pause ends the sample once there is a header and a row") {
    input_reader reader({.format = input_format::csv});
    for (const char* each : {"Guests\n\n", "a,b\n", "1,\"x\n"}) {
        const record_batch& batch = reader.read(each, more_input::paused);
        REQUIRE_FALSE(batch.fault);
        CHECK(batch.records.empty());
    }
    CHECK(reader.read("y\"\n2,", more_input::expected).unparsed == "Guests\n\na,b\n1,\"x\ny\"\n");
    const record_batch& batch = reader.read("", more_input::paused);
    REQUIRE(batch.records.size() == 1);
    CHECK(batch.records.front().body == R"({"a":"1","b":"x\ny"})");
    CHECK(batch.unparsed.empty());
    input_reader unnamed({.format = input_format::csv});
    CHECK(unnamed.read("a,b,\n1,2,x\n", more_input::paused).records.size() == 1);
}

TEST_CASE("a pause after a title or a bad row changes nothing") {
    const std::string table = "id,name,x\n1,a,b\n2,c,d\n";
    const std::pair<std::string, std::string> cases[] = {
        {"Connecting...\nConnected.\n\n", table},
        {"Sales report\nGenerated on Monday\n", table},
        {"a\nb\nc\n", table},
        {"Connecting\nConnected\nid,name,x\n", "1,a,b\n2,c,d\n"},
        {"url\na\nb\n", "c\n"},
        {"Account,12\nFrom,May\n\n", table},
        {"a,b\n1,2,3\n", "4,5\n6,7\n8,9\n"},
        {"a,b;c\n1,2;3\n", "4,5\n6,7\n"},
        {"name\nLee, Ann\n", "Bo\nCy\n"}};
    for (const auto& each : cases) {
        CAPTURE(each.first);
        input_reader reader({.format = input_format::csv});
        CHECK(reader.read(each.first, more_input::paused).unparsed == each.first);
        const record_batch& batch = reader.read(each.second, more_input::none);
        REQUIRE_FALSE(batch.fault);
        REQUIRE_FALSE(batch.records.empty());
        CHECK(read_csv(each.first + each.second).mentions(batch.records.back().body));
    }
    input_reader reader({.format = input_format::csv});
    CHECK(reader.read("n\n1\n2\n3\n4\n5\n6\n7\n8\n9\n10\n\n", more_input::paused).records.size() ==
          10);
}

TEST_CASE("a short single column is not held if an option settles it") {
    for (const csv_options& each : {csv_options{.header_line = 1}, csv_options{.columns = {"x"}}}) {
        input_reader reader({.format = input_format::csv, .csv = each});
        CHECK(reader.read("url\na\n", more_input::paused).records.size() == 1);
    }
}

TEST_CASE("a single column that was decided at a pause is checked against later rows") {
    input_reader reader({.format = input_format::csv});
    REQUIRE(
        reader.read("Connecting\nConnected\nReading\nDone\n", more_input::paused).records.size() ==
        3);
    SUBCASE("a table stops the input") {
        CHECK(reader.read("id,name,x\n1,a,b\n", more_input::paused).records.empty());
        const record_batch& batch = reader.read("2,c,d\n", more_input::none);
        CHECK(batch.fault.value_or(input_fault{}).resume_options == "--header-line 5");
        CHECK(batch.unparsed == "id,name,x\n1,a,b\n2,c,d\n");
        CHECK(batch.unparsed_line == 5);
    }
    SUBCASE("a value with a separator does not") {
        CHECK(reader.read("Bo\n", more_input::expected).records.size() == 1);
        CHECK(reader.read("Lee, Ann\nCy\n", more_input::paused).records.size() == 2);
    }
}

TEST_CASE("a repeated line from above the header is reported") {
    const read_result joined = read_csv("sep=;\na;b\n1;2\n\ufeffsep=;\r\na;b\n3;4\n");
    CHECK(joined.tasks == read_csv("a;b\n1;2\n3;4\n").tasks);
    CHECK(joined.warnings.starts_with("line 4 repeats the sep= line"));
    const std::string file = "Staff,,\n,,\na,b,c\n1,2,3\n";
    for (const csv_options& each : {csv_options{}, csv_options{.header_line = 3}})
        CHECK(read_csv(file + file, each)
                  .warnings.find("line 5 becomes a task, although it repeats") !=
              std::string::npos);
}

TEST_CASE("a single column of lists is not taken for a title and a table") {
    for (const char* lists : {"to\na@x;b@x;c@x\nd@x;e@x;f@x\n", "to\nann;bo;cy\ndi;ed;fay\n"}) {
        CHECK(read_csv(lists).tasks.starts_with("line 1: the header is unclear"));
        CHECK(read_csv(lists, {.allows_ragged_rows = true}).tasks.starts_with("line 1: "));
        const read_result split = read_csv(lists, {.separator = ';'});
        CHECK((split.mentions("line 2: the header looks like data") == (lists[4] == '@')));
        CHECK((split.warnings.starts_with("line 2 is the header") == (lists[4] != '@')));
        CHECK(read_csv(lists, {.header_line = 1}).tasks.starts_with(R"({"to":"a)"));
    }
}

TEST_CASE("a row that may be a header is reported, and an ordinary gap is not") {
    CHECK(read_csv("Report,Sales\n\nname,town\nAnn,Leeds\n")
              .warnings.starts_with("line 3 becomes a task"));
    CHECK(read_csv("Report,Sales\nname,age\nAnn,3\nBo,4\n")
              .warnings.starts_with("line 2 becomes a task"));
    CHECK(read_csv("Sales,,May\na,b,c\nx,y,z\n").warnings.starts_with("line 2 becomes a task"));
    CHECK(read_csv("name,age\nAnn,3\n\nBo,4\nCy,5\n").warnings.empty());
    CHECK(read_csv("name,town\n\nAnn,Leeds\n\nBo,Oslo\n").warnings.empty());
}

TEST_CASE("a column without a name has its number as key, unless it is empty") {
    for (const char* each : {",a,b\n0,x,y\n", ",a,b,,\n0,x,y,,\n", "\"\",\"a\",\"b\"\n\"0\",x,y\n",
                             "\"a\" \"b\"\n\"0\" x y\n"})
        CHECK(read_csv(each).tasks == "{\"1\":\"0\",\"a\":\"x\",\"b\":\"y\"}\n");
    CHECK(read_csv(",0,1\n0,x,y\n").mentions(R"({"_1":"0","0":"x","1":"y"})"));
    CHECK(read_csv("a,,b\n1,,2\n3,x,4\n").mentions(R"({"a":"1","2":"","b":"2"})"));
    // The value comes after the sample.
    CHECK(read_csv("a,b,\n1,2,x\n", {.separator = ',', .header_line = 1}).mentions(R"("3":"x")"));
}

TEST_CASE("only R's own layout may lack the name of its first column") {
    for (const char* each : {"\"a\",\"b\"\n\"1\",\"x\",\"p\"\n", "\"a\"\t\"b\"\n\"0\"\tx\ty\n"})
        CHECK(read_csv(each).tasks.starts_with("line 1: the header has fewer cells"));
    CHECK(read_csv("\"x\"\n\"1\" 7\n\"2\" 8\n").tasks.starts_with(R"({"1":"1","x":"7"})"));
    CHECK(read_csv("\"a\" \"b\"\n\"1\" \"5\\\" x\" 2\n").mentions(R"("a":"5\" x","b":"2")"));
}

TEST_CASE("a single column keeps a value with a separator, and a quoted empty one") {
    for (const std::string value : {"x;y", "x,y", "x|y"})
        for (const char* end : {"\n", "\nc\n"})
            CHECK(read_csv("tags\na\nb\n" + value + end).mentions(R"({"tags":")" + value));
    CHECK(read_csv("Monthly report\nMay\nid,name\n").tasks.starts_with("line 1: the header"));
    CHECK(read_csv("x\n\"\"\n\n\" \"\n").tasks == "{\"x\":\"\"}\n{\"x\":\" \"}\n");
}

TEST_CASE("missing values, an index and a gap do not make a row look like a header") {
    for (const char* each : {"name,n\nann,NA\nbob,2\ncy,4\n", "name,n\nann,-\nbob,2\ncy,4\n",
                             "name,n\nann,1\n\nbob,null\ncy,4\n", ",city\nann,rome\nbob,oslo\n",
                             "name,city\nann,rome\nbob,oslo\n\ncy,bern\ndi,riga\n"}) {
        CAPTURE(each);
        CHECK(read_csv(each).tasks.starts_with('{'));
        CHECK(read_csv(each).warnings.empty());
    }
}

TEST_CASE("tab-separated text does not lose quotes silently") {
    const std::string text = "a\tb\n\"x\"\t1\n";
    CHECK(read_csv(text + "5\" disk\t2\n").tasks.starts_with("line 2: a cell is in quotes"));
    CHECK(read_csv(text).warnings.starts_with("line 2: quotes around a cell are removed"));
    CHECK(read_csv(text, {.quoting = csv_quoting::on}).warnings.empty());
    CHECK(read_csv("a\tb\n\"x, y\"\t1\n").warnings.empty());
}

TEST_CASE("rows are read as soon as the sample is complete") {
    input_reader reader({.format = input_format::csv});
    reader.read("a,b\n", more_input::expected);
    for (std::size_t row = 1; row < 30; ++row)
        CHECK(reader.read("1,2\n", more_input::expected).records.size() == (row == 29 ? row : 0));
}

TEST_CASE("quotes do not join rows silently") {
    const std::string rows = "1\t\"good\n2\t13\"\n";
    const std::string text = "a\tb\n" + rows;
    CHECK(read_csv(text).tasks.starts_with("line 2: a quoted cell spans lines"));
    CHECK(read_csv(text, {.quoting = csv_quoting::off}).mentions(R"({"a":"2","b":"13\""})"));
    CHECK(read_csv(text, {.quoting = csv_quoting::on}).mentions(R"("good\n2\t13")"));
    CHECK(read_csv(text, {.separator = '\t', .header_line = 1}).mentions("--quoting off"));
    CHECK(read_csv("a\tb\n0\tx\n1\t\"Big\" desk\n").tasks.starts_with("line 3: a cell starts"));
    CHECK(read_csv("\"a\"\tb\n" + rows).warnings.starts_with("line 2: a quoted cell spans"));
    CHECK(read_csv("a,b\n1,\"good\n2,13\"").warnings.starts_with("line 2: a quoted cell spans"));
}

TEST_CASE("spaces can surround a quoted cell") {
    CHECK(read_csv("a,b\n\"x\" ,\"y\" \n").mentions(R"({"a":"x","b":"y"})"));
    CHECK(read_csv("a,b\n\"x\" \"y\",1\n").mentions("2: text follows a closing quote"));
    CHECK(read_csv("\"a\", \"b\"\n\"x\",  \"y, \"\"z\"\"\" \n")
              .mentions(R"({"a":"x","b":"y, \"z\""})"));
    CHECK(read_csv("a,b\n1, \"Big\" desk\n").mentions(R"("b":" \"Big\" desk")"));
    CHECK(read_csv("a,b\n1, \"x\n").mentions(R"({"a":"1","b":" \"x"})"));
    CHECK(read_csv("a,b,c\n1, \"x,y\n").mentions(R"({"a":"1","b":" \"x","c":"y"})"));
    CHECK(read_csv("a,b\n\"1\", \"x\ny\"\n").tasks.starts_with("2: a quote after a space"));
    CHECK(read_csv("a,b\n1, \"x\"\n", {.quoting = csv_quoting::on}).mentions(R"(" \"x\"")"));
}

TEST_CASE("a row or record that is too large is passed on before it ends, and costs only itself") {
    const std::string large(40, 'x');
    input_options options{.format = input_format::csv,
                          .records = {.size_max = 20},
                          .csv = {.separator = ',', .header_line = 1},
                          .size_margin = 0};
    CHECK(read_text(options, "a\n" + large + "\n1\n").tasks == "<" + large + "\n>{\"a\":\"1\"}\n");
    CHECK(read_text(options, "a\n\"" + large).mentions(">line 2: a quote is not closed"));
    CHECK(input_reader(options).read("a\n" + large, more_input::expected).records.size() == 1);
    options.format = input_format::json_records;
    CHECK(read_text(options, "[[\"" + large + "\"],1]").tasks == "<[[\"" + large + "\"]]\n>1\n");
    CHECK(input_reader(options).read("{\"" + large, more_input::expected).records.size() == 1);
    CHECK(read_text(options, "{" + std::string(99, ' ') + "\"a\": 1}").tasks == "{\"a\":1}\n");
}

TEST_CASE("a damaged row does not decide the separator") {
    CHECK(read_csv("a;1,5;x\nb;2,5;y\nc;2,5\n", {.lacks_header = true}).mentions("could be"));
    CHECK(read_csv("a\nb,1\nc,2\n", {.lacks_header = true, .columns = {"p", "s"}})
              .mentions(R"({"p":"b","s":"1"})"));
    CHECK(read_csv("a.jpg,10\nb.jpg,20\n")
              .tasks.starts_with("line 1: the header looks like data, because of its cell '10'"));
    CHECK(read_csv("Ann,ann@example.org\nBo,bo@example.org\n").mentions("cell 'ann@example.org'"));
}

TEST_CASE("a comment that fits the table is not taken as the header silently") {
    const std::string text = "# exported, by hand\npath,kind\nsea,photo\n";
    CHECK(read_csv(text).warnings.ends_with(
        "if it is a comment, give --header-line N; --header-line 1 confirms the header\n"));
    CHECK(read_csv(text, {.header_line = 2}).mentions(R"({"path":"sea","kind":"photo"})"));
    CHECK(read_csv(text, {.header_line = 1}).warnings.empty());
    CHECK(read_csv("#,path\n1,sea\n").warnings.empty());
}

TEST_CASE("rows that were read before a stop are not held back") {
    input_reader reader({.format = input_format::csv});
    CHECK(reader.read("a,b\n1,2\n3,", more_input::expected).records.empty());
    CHECK(reader.read("", more_input::abandoned).records.size() == 1);
}

TEST_CASE("each option settles its ambiguity") {
    CHECK(read_csv("a,b;c\n1,2;3\n", {.separator = ';'}).tasks == R"({"a,b":"1,2","c":"3"})"
                                                                  "\n");
    CHECK(read_csv("a,a\n1,2\n", {.columns = {"x", "y"}}).tasks == R"({"x":"1","y":"2"})"
                                                                   "\n");
    CHECK(read_csv("\"a,\nx,y\nz,w\n", {.header_line = 2}).tasks == R"({"x":"z","y":"w"})"
                                                                    "\n");
    CHECK(read_csv("name\nLee, Bo\n", {.header_line = 1}).tasks == R"({"name":"Lee, Bo"})"
                                                                   "\n");
    CHECK(read_csv("x,y\n", {.lacks_header = true}).tasks == R"({"1":"x","2":"y"})"
                                                             "\n");
    CHECK(read_csv("a,b\n1\n1,2,3\n", {.allows_ragged_rows = true}).tasks ==
          R"({"a":"1","b":""})"
          "\n"
          R"({"a":"1","b":"2","3":"3"})"
          "\n");
    const input_options windows{.format = input_format::csv,
                                .encoding = text_encoding::windows_1252};
    CHECK(read_text(windows, "a\n\x80\xf6\x9f\n").tasks == R"({"a":"€öŸ"})"
                                                           "\n");
    CHECK(read_text(windows, "\ufeffa\n€\n").tasks == R"({"a":"€"})"
                                                      "\n");
}

TEST_CASE("with separator and header given, a row is read as soon as it ends") {
    input_reader reader({.format = input_format::csv, .csv = {.separator = ',', .header_line = 1}});
    const record_batch& batch = reader.read("a,b\n1,2\n3,", more_input::expected);
    CHECK(batch.preamble == "a,b\n");
    REQUIRE(batch.records.size() == 1);
    CHECK(batch.records.front().framed == "1,2\n");
}

TEST_CASE("JSON records give the same tasks however they are laid out") {
    for (const char* each : {R"([{"a":1.50,"s":"] \" }"},{"a":[1,{}]}])",
                             "\ufeff[\r\n  {\r\n    \"a\": 1.50,\r\n    \"s\": \"] \\\" }\"\r\n  "
                             "},\r\n  {\"a\": [1, {}]},\r\n]\r\n",
                             R"({"a":1.50,"s":"] \" }"})"
                             "\n\n"
                             R"({"a":[1,{}]})",
                             "{\n\"a\":1.50,\n\"s\":\"] \\\" }\"\n}\n{\n\"a\":[1,\n{}]\n}\n"}) {
        CAPTURE(each);
        CHECK(read_records(each).tasks == R"({"a":1.50,"s":"] \" }"})"
                                          "\n"
                                          R"({"a":[1,{}]})"
                                          "\n");
    }
    CHECK(read_records(R"(["a b\u00e4", 12345678901234567890123, null, [1, 2]])").tasks ==
          "a bä\n12345678901234567890123\nnull\n[1,2]\n");
    CHECK(read_records(" [ ] ").tasks.empty());
    const std::string deep =
        "{\"a\":" + std::string(100'000, '[') + std::string(100'000, ']') + "}";
    CHECK(read_records(deep).tasks == deep + "\n");
}

TEST_CASE("a broken JSON record costs only itself") {
    for (const char* each :
         {"{\"a\":1", "{\"a\":\"x", "{'a':1}", "1,2,3", "\"a\",\"b\"", "{\"a\":1 2}", "{\"a\":1,",
          "{\"a\":", "{\"a\":[", "{\"a\":[{},", "{\"a\":\"\xf6\"}"}) {
        const read_result result = read_records(std::string("{}\n") + each + "\n{\"b\":2}\n");
        CHECK_MESSAGE(result.tasks.starts_with("{}\n2: "), result.tasks);
        CHECK(result.tasks.ends_with("\n{\"b\":2}\n"));
    }
    CHECK(read_records("\n[1,\n23")
              .tasks.starts_with("1\n3: the input ends within this record\nline 2: the array that "
                                 "starts here is not closed"));
    for (const char* each : {"[{\"a\":\"x},\n{}]", "[{\n\"a\":\"x,\n\"b\":[\n1\n]},\n{}]"}) {
        const std::string tasks = read_records(each).tasks;
        CHECK(tasks.starts_with("1: not JSON"));
        CHECK(tasks.substr(tasks.find('\n')) == "\n{}\n");
    }
    CHECK(read_records(R"({"items":[{"a":1}]})").warnings.starts_with("the input is one object"));
}

TEST_CASE("a broken record of several lines names them, and its parts become no tasks") {
    const read_result result = read_records("{\"a\":[\n{\"b\":1},\n{\"b\":2}\n");
    CHECK_FALSE(result.mentions("\"b\""));
    CHECK(result.warnings.starts_with("lines 1 to 3 are read as one record"));
    CHECK(result.warnings.find("one task") == std::string::npos);
}

TEST_CASE("null is a record only beside others, or in an array") {
    for (const char* each : {"null", "null\nnull\n"})
        CHECK(read_records(each).tasks.starts_with("line 1: the input has null instead"));
    CHECK(read_records("null\n1\n").tasks == "null\n1\n");
    CHECK(read_records("[null]").tasks == "null\n");
}

TEST_CASE("a path selects the records of each document") {
    const std::string page = R"({"b":[0],"x":{"a":{"b":[0]}},"s":"\"a\":[",)"
                             R"("\u0061": {"b" : [1234567890123456789, {"b":[1.50]}], "c":[0]}})";
    const std::string tasks = "1234567890123456789\n{\"b\":[1.50]}\n";
    CHECK(read_records_at(".a.b", page + "\n" + page).tasks == tasks + tasks);
    CHECK(read_records_at("a.b[1].b[]", page).tasks == "1.50\n");
    CHECK(read_records_at(R"(.[1]."a.b")", R"([{"a.b":[0]},{"a.b":[1]},{"a.b":[2]}])").tasks ==
          "1\n");
    CHECK(read_records_at(".", "[1]").tasks == "1\n");
    CHECK(read_records_at(".", "{}").tasks.starts_with("line 1: the document is not an array"));
    CHECK(read_records_at(".a.z", page).tasks ==
          "line 1: the document has no .a.z; check --records-at; the keys there include b, c");
    CHECK(read_records_at(".a", page).tasks.starts_with("line 1: .a is not an array"));
    CHECK(read_records_at(".a", "{\"a\":[1]}\n{}")
              .tasks.starts_with("1\nline 2: the document has no"));
    CHECK(read_records_at(".a", R"({"a":[1],)").mentions("the document that starts here is not"));
    for (const char* each : {"", "..a", ".a.", ".a[", ".a[-1]", ".a[].b", ".\"a"})
        CHECK_FALSE(parse_json_path(each).has_value());
}

TEST_CASE("wherever a page is cut, only its whole elements become tasks") {
    const std::string array = R"([12,"ab",{"c":[3]},[4]])";
    const std::set<std::string_view> elements{"12", "ab", R"({"c":[3]})", "[4]"};
    for (const bool has_path : {false, true}) {
        const std::string page = has_path ? R"({"i":)" + array + "}" : array;
        input_options options{.format = input_format::json_records};
        if (has_path)
            options.records_at = json_path{{.name = "i"}};
        for (std::size_t size = 1; size < page.size(); ++size) {
            const std::string text = page.substr(0, size).append("\n").append(page).append(page);
            CAPTURE(text);
            input_reader reader(options);
            const record_batch& batch = reader.read(text, more_input::none);
            CHECK(batch.fault);
            for (const record& each : batch.records)
                CHECK((!each.fault.empty() || elements.contains(each.body)));
        }
    }
    CHECK(read_records("[{}\n1\n2]").tasks == "{}\n1\n2\n");
}

TEST_CASE("plain lines that look like another format get one warning") {
    CHECK(read_text({}, "name,city\nAnn,Oslo\nBo,Rome\n")
              .warnings.starts_with("stdin looks like CSV"));
    for (const char* each : {"[\n  {\n", R"([{"a":1},{"a":2}])", "[{\"a\":1},\n{\"a\":2}]\n"})
        CHECK(read_text({}, each).warnings.starts_with("stdin looks like a JSON array"));
    for (const char* each :
         {"1,2\n3,4\n", "Hello, world\nBye, world\n", "a,b\n", "[\"a\"]\n[\"b\"]\n", "[info] a\n",
          "{\"a\":1,\"b\":2}\n{\"a\":1,\"b\":2}\n", ""})
        CHECK(read_text({}, each).warnings.empty());
    CHECK(read_text({.suggests_format = false}, "name,city\nAnn,Oslo\n").warnings.empty());
}

} // namespace taskwire::tools
