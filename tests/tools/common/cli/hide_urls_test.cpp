#include <common/cli/hide_urls.hpp>
#include <common/cli/shared_options.hpp>
#include <common/cli/takes.hpp>

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

using namespace taskwire::tools;

namespace {

/// A password with all the characters that mean something in a URL, mostly not escaped. The letters
/// and digits are in no message of ours.
std::string random_password(std::mt19937& random) {
    constexpr std::string_view characters = "QXZ789QXZ789,:/?#@%&=[]+ \\'\"";
    std::string result(4 + random() % 12, ' ');
    for (char& each : result)
        each = characters[random() % characters.size()];
    return result;
}

/// True if `text` holds four characters of `password` in a row, not counting punctuation.
bool tells(const std::string& text, const std::string& password) {
    for (std::size_t at = 0; at + 4 <= password.size(); ++at) {
        const std::string run = password.substr(at, 4);
        if (run.find_first_of("QXZ789") != std::string::npos && text.find(run) != std::string::npos)
            return true;
    }
    return false;
}

/// All that the tools may print about these arguments.
std::string output_for(std::vector<std::string> arguments) {
    try {
        shared_options options;
        command_table table{.name = "producer", .section = "producer"};
        add_shared_options(table, options, {reconnect_choice{}});
        const command_line line = parse_command_line(table, std::move(arguments), options.warnings);
        for (const std::string& operand : line.operands)
            refuse_url(operand);
        const auto to = resolve(options, "test");
        std::string all = to.protocol.credentials.user + "\n" + to.protocol.virtual_host;
        for (const auto& each : options.warnings)
            all += "\n" + each;
        for (const auto& each : to.endpoints)
            all += "\n" + to_string(each);
        for (const std::string& each : warnings_of(to))
            all += "\n" + each;
        return all;
    } catch (const usage_error& fault) {
        return fault.what();
    }
}

/// What a list of processes shows of these arguments.
std::string listed(std::vector<std::string> arguments) {
    std::vector<char*> pointers;
    for (std::string& each : arguments)
        pointers.push_back(each.data());
    shared_options options;
    bool keeps_order = false;
    std::string text;
    command_table table{.groups = {{"Options",
                                    {{"-k,--keep-order", takes::nothing(keeps_order), ""},
                                     {"-H,--header", takes::text("K=V", text), ""},
                                     {"--mirror", takes::text("URL", text), ""}}}}};
    add_shared_options(table, options, {});
    hide_urls(pointers, table);
    std::string all;
    for (const char* each : pointers)
        all += std::string(each) + " ";
    return all;
}

} // namespace

TEST_CASE("no output and no list of processes shows four characters of a password" *
          doctest::test_suite("exhaustive")) {
    std::mt19937 random(14); // NOLINT: the same passwords at each run
    for (int i = 0; i < 5'000; ++i) {
        const std::string password = random_password(random);
        const std::string url = "amqp://app:" + password + "@mq1.example/jobs";
        CAPTURE(url);
        for (const std::vector<std::string>& arguments : {std::vector<std::string>{"-u", url},
                                                          {"-u" + url},
                                                          {"-vu", url},
                                                          {"--url", url},
                                                          {"--url=" + url},
                                                          {"-u", url.substr(7)},
                                                          {"-u", "amqp://mq0," + url}}) {
            CHECK_FALSE(tells(output_for(arguments), password));
            CHECK_FALSE(tells(listed(arguments), password));
        }
        for (const std::vector<std::string>& mistake :
             {std::vector<std::string>{"--ulr=" + url}, {"-U" + url}, {"--url-file", url}, {url}})
            CHECK_FALSE(tells(output_for(mistake), password));
    }
}

TEST_CASE("a list of processes still shows the host, and all other arguments") {
    CHECK(listed({"-qu", "amqp://app:secret@mq1/v?x", "mails", "-H", "u=1"}) ==
          "-qu amqp://app:***@mq1/v mails -H u=1 ");
    CHECK(listed({"--url=amqp://app:secret@mq1/v", "--url-file", "f", "--urls=x", "", "-", "-u"}) ==
          "--url=amqp://app:***@mq1/v --url-file f --urls=x  - -u ");
}

TEST_CASE("the table of options says which arguments are URLs") {
    CHECK(listed({"-ku", "amqp://app:secret@mq1", "--mirror", "amqp://app:secret@mq2", "-Hu=1"}) ==
          "-ku amqp://app:***@mq1 --mirror amqp://app:***@mq2 -Hu=1 ");
}
