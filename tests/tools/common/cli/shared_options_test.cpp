#include <common/cli/shared_options.hpp>

#include <common/cli/takes.hpp>

#include <doctest/doctest.h>

#include <tools/support/scoped_environment.hpp>

#include <cstdio>
#include <fstream>

using namespace taskwire::tools;
using taskwire::connect_options;

namespace {

/// The shared options as a tool without others would parse them.
shared_options parse(std::vector<std::string> arguments) {
    shared_options result;
    command_table table{.name = "producer", .section = "producer"};
    add_shared_options(table, result, {reconnect_choice{}});
    parse_command_line(table, std::move(arguments), result.warnings);
    check(result);
    return result;
}

connect_options resolved(std::vector<std::string> arguments) {
    return resolve(parse(std::move(arguments)), "test");
}

std::string failure_of(std::vector<std::string> arguments) {
    try {
        resolved(std::move(arguments));
    } catch (const usage_error& fault) {
        return fault.what();
    }
    return "no failure";
}

/// A file that is gone with the scope.
class temporary_file {
  public:
    explicit temporary_file(const std::string& text) {
        path_ = std::tmpnam(nullptr); // NOLINT: the file is created at once
        std::ofstream(path_) << text;
    }
    temporary_file(const temporary_file&) = delete;
    temporary_file& operator=(const temporary_file&) = delete;
    ~temporary_file() { std::remove(path_.c_str()); }
    const std::string& path() const { return path_; }

  private:
    std::string path_;
};

} // namespace

TEST_CASE("where the URL comes from: flag, file, TASKWIRE_URL, AMQP_URL, default") {
    CHECK(resolved({}).endpoints.front().host == "localhost");
    CHECK(resolved({}).endpoints.front().port == 5672);
    const scoped_environment weakest("AMQP_URL", "amqp://from-amqp-url/");
    CHECK(resolved({}).endpoints.front().host == "from-amqp-url");
    const scoped_environment stronger("TASKWIRE_URL", "amqp://from-taskwire-url/");
    CHECK(resolved({}).endpoints.front().host == "from-taskwire-url");
    const temporary_file secret("\xef\xbb\xbf amqp://app:pw@from-file/v \r\nnot this line\n");
    CHECK(resolved({"--url-file", secret.path()}).endpoints.front().host == "from-file");
    CHECK(resolved({"--url-file", secret.path()}).protocol.virtual_host == "v");
    const temporary_file wide("\xff\xfe"
                              "a");
    CHECK(failure_of({"--url-file", wide.path()}) ==
          "--url-file: " + wide.path() + " is in UTF-16 or contains a NUL byte; save it as UTF-8");
    const temporary_file without_bom(std::string{'a', '\0', 'm', '\0'});
    CHECK(failure_of({"--url-file", without_bom.path()}).ends_with("save it as UTF-8"));
    const temporary_file with_nul(std::string("amqp://from-file/\nx") + '\0');
    CHECK(failure_of({"--url-file", with_nul.path()}).ends_with("save it as UTF-8"));
    CHECK(resolved({"-u", "amqp://from-flag/v\r"}).protocol.virtual_host == "v");
    CHECK(resolved({"-u", "amqp://from-flag/"}).endpoints.front().host == "from-flag");
    const scoped_environment file("TASKWIRE_URL_FILE", secret.path().c_str());
    CHECK(resolved({}).endpoints.front().host == "from-file");
    CHECK(resolved({"-u", "amqp://from-flag/"}).endpoints.front().host == "from-flag");
}

TEST_CASE("several hosts, by comma or by repetition") {
    const auto by_comma = resolved({"--url", "amqp://a:1/,amqp://b:2/"});
    const auto repeated = resolved({"-u", "amqp://a:1/", "-u", "amqp://b:2/"});
    REQUIRE(by_comma.endpoints.size() == 2);
    REQUIRE(repeated.endpoints.size() == 2);
    CHECK(to_string(by_comma.endpoints[1]) == "b:2");
    CHECK(to_string(repeated.endpoints[1]) == "b:2");
}

TEST_CASE("several hosts have one login and one vhost") {
    const auto shared =
        resolved({"-u", "amqp://u:p@a/v", "-u", "amqp://b", "-u", "amqp://u:p@c/v"});
    CHECK(shared.endpoints.size() == 3);
    CHECK(shared.protocol.virtual_host == "v");
    for (const char* other : {"amqp://x:p@b/v", "amqp://u:x@b/v", "amqp://u:p@b/x", "amqp://b/"})
        CHECK(failure_of({"-u", "amqp://u:p@a/v", "-u", other}) ==
              "--url: these URLs differ in user, password or vhost; all must have the same");
}

TEST_CASE("several hosts have the parameters of the first") {
    const char* const first = "amqp://a/?heartbeat=7&channel_max=9";
    for (const char* other : {"amqp://b", "amqp://b?", "amqp://b?channel_max=9&heartbeat=7"})
        CHECK(resolved({"-u", first, "-u", other}).protocol.heartbeat.count() == 7);
    for (const char* other : {first, "amqp://a"})
        CHECK(failure_of({"-u", other, "-u", "amqp://b?heartbeat=8"}) ==
              "--url: these URLs differ in the parameter 'heartbeat'; give it in the first URL, "
              "whose parameters apply to every host");
}

TEST_CASE("a URL without TLS must not ask for it") {
    CHECK(failure_of({"-u", "amqp://u:p@a/v?ssl=true"}) ==
          "--url: the parameter 'ssl' asks for TLS, but amqp:// would send the password "
          "unencrypted; use amqps://, or remove the parameter");
}

TEST_CASE("the flag, the URL and the default of the heartbeat, in this order") {
    CHECK(resolved({}).protocol.heartbeat.count() == 30);
    CHECK(resolved({"-u", "amqp://h/?heartbeat=7"}).protocol.heartbeat.count() == 7);
    CHECK(
        resolved({"-u", "amqp://h/?heartbeat=7", "--heartbeat", "9s"}).protocol.heartbeat.count() ==
        9);
    CHECK(resolved({"--heartbeat", "0"}).protocol.heartbeat.count() == 0);
    CHECK(failure_of({"--heartbeat", "500ms"}) ==
          "--heartbeat: must be whole seconds, at most 65535s");
    CHECK(resolved({"--connect-timeout", "250ms"}).connect_timeout.count() == 250);
    CHECK(resolved({}).protocol.connection_name == "test");
}

TEST_CASE("the flag, the environment, the file: the first that says something counts") {
    const temporary_file config("# a comment\n\nheartbeat = 3s\nqueue-type=classic\ncreate\n"
                                "[worker]\nno-such-option = 1\n[producer]\ncolor = never\n");
    const shared_options from_file = parse({"--config", config.path()});
    CHECK(from_file.heartbeat == std::chrono::seconds(3));
    CHECK(from_file.type == queue_type::classic);
    CHECK(from_file.create);
    CHECK(from_file.color == color_choice::never);

    const scoped_environment name("TASKWIRE_CONFIG", config.path().c_str());
    const scoped_environment beats("TASKWIRE_HEARTBEAT", "4s");
    const scoped_environment no("TASKWIRE_CREATE", "0");
    CHECK(parse({}).heartbeat == std::chrono::seconds(4));
    CHECK_FALSE(parse({}).create);
    CHECK(parse({}).type == queue_type::classic);
    CHECK(parse({"--heartbeat", "5s"}).heartbeat == std::chrono::seconds(5));
}

TEST_CASE("a configuration file as others write it") {
    const temporary_file config("\xef\xbb\xbf; made on Windows\r\nheartbeat = '3' ; quoted\r\n"
                                "create ; no = value\n"
                                "cacert = \"a # b;\" # the file\n  [worker] # not ours\n"
                                "here = stands = anything\n[producer]\nkey = ;\ncert=a#b ;c\n");
    const shared_options options = parse({"--config", config.path()});
    CHECK(options.heartbeat == std::chrono::seconds(3));
    CHECK(options.create);
    CHECK(options.cacert == "a # b;");
    CHECK(options.key == ";");
    CHECK(options.cert == "a#b");
    REQUIRE(options.warnings.size() == 1); // `;c` may belong to the name
    CHECK(options.warnings[0] == config.path() +
                                     ":9: the value of 'cert' ends at ';', which starts a "
                                     "comment; quote the value to keep all of it");
}

TEST_CASE("a comment that may belong to a value is told, unless quotes say what is meant") {
    const auto warnings_about = [](const std::string& line) {
        std::string text;
        command_table table{.name = "producer", .section = "producer"};
        shared_options options;
        table.groups = {{"Messages", {{"--header", takes::text("K=V", text), ""}}}};
        add_shared_options(table, options, {});
        const temporary_file config(line);
        parse_command_line(table, {"--config", config.path()}, options.warnings);
        return options.warnings.size();
    };
    CHECK(warnings_about("header = note=see #12") == 1);
    CHECK(warnings_about("header = note=see # the ticket") == 1);
    CHECK(warnings_about("header = 'note=see #12'") == 0);
    CHECK(warnings_about("header = 'note=see' #12") == 0);
    CHECK(warnings_about("color = never # like this") == 0);
}

TEST_CASE("options in a configuration file may be written as elsewhere") {
    const temporary_file config("Color =\u00a0never\r--heartbeat = 3s\n[Producer]\n"
                                "CONNECT_TIMEOUT = 7s\n");
    const shared_options options = parse({"--config", config.path()});
    CHECK(options.color == color_choice::never);
    CHECK(options.heartbeat == std::chrono::seconds(3));
    CHECK(options.connect_timeout == std::chrono::seconds(7));
    CHECK(options.warnings.empty());
}

TEST_CASE("sections of other programs are left out, with a warning") {
    const temporary_file config("[producers]\nno = option\n[producer]\ncolor = never\n");
    const shared_options options = parse({"--config", config.path()});
    CHECK(options.color == color_choice::never);
    REQUIRE(options.warnings.size() == 1);
    CHECK(options.warnings[0] == config.path() +
                                     ":1: ignoring this section; the valid ones "
                                     "are [producer], [worker], [schedule] and [bench]");
}

TEST_CASE("a configuration file that is wrong says where, and shows no URL") {
    const std::pair<const char*, const char*> wrong[] = {
        {"config = other\n", "a configuration file cannot include another one"},
        {"color = 'never\n", "the closing quote is missing"},
        {"color = 'never'more\n", "only a comment may follow the closing quote"},
        {"amqp://app:secret@h/?x=y\n", "expected a line of the form `option = value`"},
        {"help\n", "unknown option 'help'"},
        {"Colour = never\n", "unknown option 'colour'; did you mean color?"},
        {"key =\n", "--key must not be empty"},
    };
    for (const auto& [text, problem] : wrong) {
        const temporary_file config(text);
        CHECK(failure_of({"--config", config.path()}) == config.path() + ":1: " + problem);
    }
}

TEST_CASE("an option given hides those that it excludes in weaker sources") {
    const scoped_environment must("TASKWIRE_MUST_EXIST", "1");
    const shared_options options = parse({"--create"});
    CHECK(options.create);
    CHECK_FALSE(options.must_exist);
    CHECK(failure_of({"--create", "--must-exist"}) ==
          "--create and --must-exist cannot be combined");
}

TEST_CASE("a bad value tells where it stands") {
    const scoped_environment bad("TASKWIRE_QUEUE_TYPE", "lazy");
    CHECK(failure_of({}) ==
          "$TASKWIRE_QUEUE_TYPE: --queue-type: 'lazy' is not one of quorum, classic");
    const temporary_file config("heartbeat = 1s\nheart-beat = 2s\n");
    CHECK(failure_of({"--queue-type", "classic", "--config", config.path()}) ==
          config.path() + ":2: unknown option 'heart-beat'; did you mean heartbeat?");
    CHECK(failure_of({"--queue-type", "classic", "--config", "/nonexistent/file"}) ==
          "--config: cannot read /nonexistent/file: No such file or directory");
    CHECK(failure_of({"--queue-type", "classic", "--config", "/"}) ==
          "--config: cannot read /: Is a directory");
}

TEST_CASE("a bad URL: its source is told, not its text") {
    const std::string problem = ": bad URL: the port must be a number from 1 to 65535";
    const scoped_environment url("AMQP_URL", "amqp://h:99999999/");
    CHECK(failure_of({}) == "$AMQP_URL" + problem);
    const temporary_file secret("amqp://h:x");
    CHECK(failure_of({"--url-file", secret.path()}) == "--url-file" + problem);
    CHECK(failure_of({"-u", "amqp://h:x"}) == "--url" + problem);
}

TEST_CASE("TLS: the flag, then what the URL says") {
    const temporary_file ca("ca");
    const temporary_file other("other");
    const std::string url = "amqps://h/?cacertfile=" + ca.path() + "&certfile=" + ca.path() +
                            "&password=s3cret&server_name_indication=disable";
    const auto from_url = resolved({"-u", url});
    CHECK(from_url.endpoints.front().tls);
    CHECK(from_url.endpoints.front().port == 5671);
    CHECK(from_url.tls.ca_file == ca.path());
    CHECK(from_url.tls.certificate_file == ca.path());
    CHECK(from_url.tls.key_passphrase == "s3cret");
    CHECK_FALSE(from_url.tls.send_server_name);
    CHECK_FALSE(from_url.tls.insecure_no_verification);
    CHECK(warnings_of(from_url).empty());

    const scoped_environment passphrase("TASKWIRE_KEY_PASSPHRASE", "from the environment");
    const scoped_environment cert("TASKWIRE_CERT", other.path().c_str());
    const auto given = resolved({"-u", url, "--cacert", other.path(), "--key", other.path()});
    CHECK(given.tls.ca_file == other.path());
    CHECK(given.tls.certificate_file == other.path());
    CHECK(given.tls.key_file == other.path());
    CHECK(given.tls.key_passphrase == "from the environment");
    CHECK(resolved({"-u", "amqps://h/?server_name_indication=n"}).tls.server_name == "n");
}

TEST_CASE("TLS is not given up silently") {
    const temporary_file ca("ca");
    for (const std::string url : {"amqps://h/?verify=verify_none", "amqps://h/"}) {
        const auto to = resolved({"-u", url, "--insecure"});
        CHECK(to.tls.insecure_no_verification);
        CHECK(warnings_of(to).size() == 1);
    }
    CHECK(resolved({"-u", "amqps://h/?verify=verify_none"}).tls.insecure_no_verification);
    CHECK(failure_of({"-u", "amqp://h/", "--cacert", ca.path()}) ==
          "--cacert needs an amqps:// URL");
    CHECK(failure_of({"-u", "amqp://h/", "--insecure"}) == "--insecure needs an amqps:// URL");
    CHECK(failure_of({"-u", "amqps://h/", "--cert", "/nowhere/it.pem"}) ==
          "--cert: cannot read /nowhere/it.pem: No such file or directory");
}

TEST_CASE("names in the environment") {
    CHECK(environment_name({"--url-file", {}, ""}) == "TASKWIRE_URL_FILE");
    CHECK(environment_name({"--url", {}, ""}) == "TASKWIRE_URL");
}

TEST_CASE("how long to go on without a connection") {
    CHECK_FALSE(parse({}).reconnect.has_value());
    const auto forever = parse({"--reconnect", "forever"}).reconnect;
    REQUIRE(forever.has_value());
    CHECK_FALSE(forever->at_most.has_value());
    CHECK(parse({"--reconnect", "no"}).reconnect->at_most == std::chrono::milliseconds(0));
    const scoped_environment name("TASKWIRE_RECONNECT", "5m");
    CHECK(parse({}).reconnect->at_most == std::chrono::minutes(5));
    CHECK(parse({"--reconnect", "60"}).reconnect->at_most == std::chrono::minutes(1));
    CHECK(failure_of({"--reconnect", "never"}) ==
          "--reconnect: 'never' is not forever, no, or a time such as 60s");
}

TEST_CASE("a refused value leaves the variable unchanged") {
    std::optional<std::chrono::milliseconds> time;
    const auto parse = std::get<value_parser>(takes::time(time).target);
    CHECK_FALSE(parse("soon").has_value());
    CHECK_FALSE(time.has_value());
    CHECK(parse("7ms").has_value());
    CHECK_FALSE(parse("soon").has_value());
    CHECK(time.value().count() == 7);
}

TEST_CASE("the help tells the default that the variable holds") {
    std::chrono::milliseconds time = std::chrono::minutes{7};
    CHECK(option{"--wait", takes::time(time), "So long"}.long_help() == "So long (default: 7m)");
    int speed = 2;
    const option choice{"--go", takes::one_of("HOW", speed, {{"slow", 1}, {"fast", 2}}), "Speed",
                        "HOW is slow or fast."};
    CHECK(choice.short_help() == "Speed (default: fast)");
    CHECK(choice.long_help() == "Speed (default: fast). HOW is slow or fast.");
}

TEST_CASE("an empty variable of the environment is not set") {
    const scoped_environment empty("TASKWIRE_QUEUE_TYPE", "");
    CHECK(parse({}).type == queue_type::quorum);
}
