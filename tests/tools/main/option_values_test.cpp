#include "tools/support/scoped_environment.hpp"
#include "tools/support/temporary_folder.hpp"

#include <commands/bench/options.hpp>
#include <commands/failed/options.hpp>
#include <commands/producer/options.hpp>
#include <commands/topology/options.hpp>
#include <commands/worker/options/options.hpp>
#include <queues/management/api_url.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <regex>
#include <sstream>
#include <string>
#include <vector>

/// Every option of every tool, as its own --help tells them, with values that nobody means: each is
/// refused by a sentence that names the option, unless the help says that it may be any text.
namespace taskwire::tools {

namespace {

using strings = std::vector<std::string>;

struct tool {
    std::string name;
    std::string section; // of the configuration file
    strings operands;
    std::function<std::optional<std::string>(const strings&)> parse;
};

template <class Options, class Parse>
std::function<std::optional<std::string>(const strings&)> parser(Parse parse) {
    return [parse](const strings& arguments) {
        Options options;
        auto text = parse(arguments, options);
        if (!text) {
            const auto broker = resolve(options.shared, "test");
            if constexpr (requires { options.api_url; })
                management::resolve_api(options.api_url, broker);
        }
        return text;
    };
}

const std::vector<tool>& tools() {
    static const std::vector<tool> all{
        {"producer",
         "producer",
         {"queue", "body"},
         parser<producer::producer_options>(producer::parse_producer_options)},
        {"worker",
         "worker",
         {"queue"},
         parser<worker::worker_options>(worker::parse_worker_options)},
        {"failed",
         "worker",
         {"queue", "rm", "all"},
         parser<failed::failed_options>(failed::parse_failed_options)},
        {"topology",
         "worker",
         {"queue"},
         parser<topology::topology_options>(topology::parse_topology_options)},
        {"bench", "bench", {"publish"}, parser<bench::bench_options>(bench::parse_bench_options)}};
    return all;
}

struct listed_option {
    std::string name;
    std::string value_name; // "" for a flag
    bool may_be_empty = false;
};

/// From lines like `  -u, --url URL    the broker; …`, and those that follow them.
std::vector<listed_option> options_of(const tool& which) {
    static const std::regex form("  (?:-., |    )--([a-z-]+)(?: ([^ ]+))?(?:  .*)?");
    std::vector<listed_option> result;
    std::istringstream lines(which.parse({"--help"}).value_or(""));
    for (std::string line; std::getline(lines, line);) {
        std::smatch found;
        if (std::regex_match(line, found, form) && found[1] != "help" && found[1] != "version")
            result.push_back({found[1], found[2]});
        if (!result.empty() && line.find("''") != std::string::npos)
            result.back().may_be_empty = true;
    }
    return result;
}

struct odd_value {
    std::string text;
    strings taken_for; // the names that the help gives to values that may be so
};

const std::vector<odd_value>& odd_values() {
    static const std::vector<odd_value> all{
        {"", {}},
        {"  ", {"TEXT", "STRING", "REGEX", "PATTERN"}},
        {std::string(300, 'x'), {"STRING", "REGEX", "PATTERN", "ID", "LINE", "FILE..."}},
        {"gr\u00f6\u00dfe",
         {"TEXT", "STRING", "REGEX", "PATTERN", "ID", "LINE", "FILE...", "QUEUE", "NAME",
          "EXCHANGE", "KEY"}},
        {"a\rb", {"TEXT", "STRING", "REGEX", "PATTERN", "LINE", "FILE..."}}};
    return all;
}

bool may_take(const listed_option& option, const odd_value& value) {
    return (value.text.empty() && option.may_be_empty) || option.name == "rejects" ||
           std::count(value.taken_for.begin(), value.taken_for.end(), option.value_name) > 0;
}

/// "" if the tool takes these arguments.
std::string complaint(const tool& which, const strings& arguments) {
    try {
        which.parse(arguments);
        return {};
    } catch (const usage_error& fault) {
        CHECK((fault.code() == exit_code::usage || fault.code() == exit_code::no_input));
        return fault.what();
    }
}

} // namespace

TEST_CASE("unknown option of any tool takes a value that nobody means") {
    const scoped_environment url("AMQP_URL", "amqps://127.0.0.1:1/");
    const scoped_environment to_stdout("TASKWIRE_TO_STDOUT", "true");
    int option_count = 0;
    int refused = 0;
    int taken = 0;
    for (const tool& which : tools()) {
        for (const listed_option& option : options_of(which)) {
            ++option_count;
            for (const odd_value& value : odd_values()) {
                CAPTURE(which.name);
                CAPTURE(option.name);
                CAPTURE(value.text);
                strings arguments{"--" + option.name + "=" + value.text};
                if (option.name == "routing-key")
                    arguments.emplace_back("--exchange=e");
                arguments.insert(arguments.end(), which.operands.begin(), which.operands.end());
                const std::string said = complaint(which, arguments);
                CHECK((said.find("--" + option.name) != std::string::npos ||
                       (said.empty() && may_take(option, value))));
                ++(said.empty() ? taken : refused);
            }
        }
    }
    MESSAGE(option_count << " options: " << refused << " values refused, " << taken << " taken");
    CHECK(option_count > 150);
}

} // namespace taskwire::tools
