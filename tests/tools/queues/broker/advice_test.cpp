#include "tools/support/scoped_environment.hpp"

#include <queues/broker/advice.hpp>
#include <queues/broker/errors.hpp>

#include <asio/error.hpp>
#include <doctest/doctest.h>

using namespace taskwire::tools;
using taskwire::errc;
using taskwire::reply_code;

namespace {

const advice_context context{"taskwire producer", "mq1:5671", "app", "nov", "q"};

advice of(std::error_code code, std::string_view text = {}) {
    return advise(code, text, context);
}

} // namespace

TEST_CASE("a task's command that lacks the worker's URL is told of --pass-url") {
    const auto names_option = [](const char* url, std::error_code code) {
        const auto broker = taskwire::connect_options::from_uri(url);
        return advise(code, "", make_advice_context("taskwire", broker, "q"))
                   .remedy.find("--pass-url") != std::string::npos;
    };
    const scoped_environment no_url("AMQP_URL", "");
    CHECK_FALSE(names_option("amqp://localhost", asio::error::connection_refused));
    const scoped_environment task("TASK_SLOT", "1");
    CHECK(names_option("amqp://localhost", asio::error::connection_refused));
    CHECK(names_option("amqp://localhost", errc::login_refused));
    CHECK_FALSE(names_option("amqp://localhost", errc::heartbeat_missed));
    CHECK_FALSE(names_option("amqp://mq1", asio::error::connection_refused));
    const scoped_environment url("AMQP_URL", "amqp://localhost");
    CHECK_FALSE(names_option("amqp://localhost", asio::error::connection_refused));
}

TEST_CASE("login refused") {
    const auto said = of(errc::login_refused, "ACCESS_REFUSED - Login was refused");
    CHECK(said.problem == "login refused for user 'app' at mq1:5671");
    CHECK(said.remedy ==
          "check the user and the password in the URL; 'guest' works only from localhost");
    CHECK(to_int(said.code) == 77);
    const auto too_long = of(errc::login_refused, "its initial_frame_max may be too small");
    CHECK(too_long.problem ==
          "mq1:5671 closed the connection during the login; the credentials may be too long");
    CHECK(to_int(too_long.code) == 77);
}

TEST_CASE("vhosts") {
    const auto missing = of(reply_code::not_allowed, "NOT_ALLOWED - vhost nov not found");
    CHECK(missing.problem == "no vhost 'nov'");
    CHECK(missing.remedy ==
          "the default vhost is written %2f; create one: rabbitmqctl add_vhost nov");
    CHECK(to_int(missing.code) == 77);
    const auto refused =
        of(reply_code::not_allowed, "NOT_ALLOWED - access to vhost 'nov' refused for user 'app'");
    CHECK(refused.problem == "user 'app' may not use vhost 'nov'");
    CHECK(refused.remedy == "to grant it all permissions: rabbitmqctl set_permissions -p nov "
                            "app '.*' '.*' '.*'");
    CHECK(to_int(refused.code) == 77);
}

TEST_CASE("what does not exist") {
    const auto queue = of(reply_code::not_found, "NOT_FOUND - no queue 'it's mine' in vhost 'nov'");
    CHECK(queue.problem == "queue 'it's mine' does not exist");
    CHECK(queue.remedy == "start a worker first, or create it: taskwire producer --create "
                          R"('it'\''s mine' </dev/null)");
    CHECK(of(reply_code::not_found, "no queue '-x'").remedy.ends_with("--create -- -x </dev/null"));
    CHECK(to_int(queue.code) == 78);
    const auto away = of(reply_code::not_found,
                         "NOT_FOUND - home node 'rabbit@b' of durable queue 'x y' in vhost 'nov' "
                         "is down or inaccessible");
    CHECK(away.problem == "the node of queue 'x y' is down");
    CHECK(to_int(away.code) == 69);
    const taskwire::close_reason strange{
        reply_code::not_found, "NOT_FOUND - queue 'q' is asleep", true, {}};
    CHECK(is_away(to_error(strange)));
    CHECK_FALSE(is_missing(to_error(strange)));
    CHECK(of(strange.code, strange.text).problem.starts_with("cannot know whether queue"));
    CHECK(is_missing(to_error({strange.code, "NOT_FOUND - Queue 'q' doesn't exists", true, {}})));
    CHECK(is_missing(to_error({strange.code, "NOT_FOUND - no queue 'due to timeout'", true, {}})));
    const auto exchange = of(reply_code::not_found, "NOT_FOUND - no exchange 'ex' in vhost 'nov'");
    CHECK(exchange.problem == "exchange 'ex' does not exist");
    CHECK(to_int(exchange.code) == 78);
}

TEST_CASE("preconditions that failed") {
    const auto other =
        of(reply_code::precondition_failed,
           "PRECONDITION_FAILED - inequivalent arg 'durable' for queue 'q' in vhost 'nov': "
           "received 'true' but current is 'false'");
    CHECK(other.problem ==
          "queue 'q' exists with different arguments: inequivalent arg 'durable' for "
          "queue 'q' in vhost 'nov': received 'true' but current is 'false'");
    CHECK(to_int(other.code) == 78);
    const auto late = of(reply_code::precondition_failed,
                         "PRECONDITION_FAILED - delivery acknowledgement on channel 1 timed out. "
                         "Timeout value used: 1800000 ms. This timeout value can be configured");
    CHECK(late.problem ==
          "a task ran longer than the 30m00s that the broker allows; it has been requeued");
    CHECK(to_int(late.code) == 75);
    CHECK(late.remedy == "raise consumer_timeout on the broker");
    CHECK(advise(reply_code::precondition_failed,
                 "delivery acknowledgement on channel 1 timed out. Timeout value used: 300000 ms",
                 {"taskwire worker", "mq1:5671", "app", "nov", "q"})
              .remedy.starts_with("set --ack-deadline to 5m, "));
    const auto large = of(reply_code::precondition_failed,
                          "PRECONDITION_FAILED - message size 20971520 is larger than configured "
                          "max size 16777216");
    CHECK(large.problem == "a task is 20 MiB; the broker accepts 16 MiB");
    CHECK(to_int(large.code) == 1);
    CHECK(refused_size("message size 20971520 is larger than configured max size 16777216") ==
          20971520U);
    CHECK_FALSE(refused_size("NOT_FOUND - no queue 'q'").has_value());
}

TEST_CASE("limits") {
    const auto queues =
        of(reply_code::precondition_failed, "PRECONDITION_FAILED - cannot declare queue 'q': queue "
                                            "limit in vhost 'nov' (2) is reached");
    CHECK(queues.problem == "cannot create queue 'q': vhost 'nov' may have no more than 2");
    CHECK(queues.remedy.ends_with(R"(rabbitmqctl set_vhost_limits -p nov '{"max-queues":100}')"
                                  "  # add the vhost's other limits"));
    CHECK(to_int(queues.code) == 78);
    const auto cluster = of(
        reply_code::precondition_failed,
        "PRECONDITION_FAILED - cannot declare queue 'q': queue limit in cluster (100) is reached");
    CHECK(cluster.problem == "cannot create queue 'q': the cluster may have no more than 100");
    CHECK(cluster.remedy.ends_with("cluster_queue_limit in rabbitmq.conf"));
    const auto channels =
        of(reply_code::not_allowed, "NOT_ALLOWED - number of channels opened for user 'app' has "
                                    "reached the maximum allowed user limit of (2)");
    CHECK(channels.problem == "user 'app' may open no more than 2 channels");
    CHECK(channels.remedy.ends_with(R"(rabbitmqctl set_user_limits app '{"max-channels":100}')"));
    CHECK(to_int(channels.code) == 69);
    CHECK(of(reply_code::not_allowed, "NOT_ALLOWED - number of channels opened on node 'rabbit@b' "
                                      "has reached the maximum allowed limit of (9)")
              .problem == "node 'rabbit@b' allows no more than 9 channels");
}

TEST_CASE("a channel limit is recognized with and without parentheses") {
    const auto refusal = [](const std::string& text) {
        return taskwire::error(taskwire::detail::failure_with(reply_code::not_allowed, text));
    };
    for (const std::string limit : {"(2)", "2"}) {
        const std::string text = "NOT_ALLOWED - number of channels opened for user 'app' has "
                                 "reached the maximum allowed user limit of " +
                                 limit;
        CHECK(of(reply_code::not_allowed, text).problem ==
              "user 'app' may open no more than 2 channels");
        CHECK(is_channel_limit(refusal(text)));
    }
    CHECK_FALSE(is_channel_limit(refusal("NOT_ALLOWED - user connection limit (2) is reached")));
}

TEST_CASE("permissions") {
    using taskwire::spec::queue::declare;
    const std::string queue = "access to queue 'q' in vhost 'nov' refused for user 'app'";
    const std::string exchange = "access to exchange 'e' in vhost 'nov' refused for user 'app'";
    const auto refused = [](const std::string& text, taskwire::method_id method = {}) {
        return advise({reply_code::access_refused, "ACCESS_REFUSED - " + text, true, method},
                      context);
    };
    const auto said = refused(queue);
    CHECK(said.problem == "user 'app' has no read permission for queue 'q' in vhost 'nov'");
    CHECK(said.remedy == "its read pattern must match that name; to see it: rabbitmqctl "
                         "list_user_permissions app");
    CHECK(to_int(said.code) == 77);
    CHECK(refused(queue, declare::id).problem ==
          "user 'app' has no configure permission for queue 'q' in vhost 'nov'");
    CHECK(refused("configure " + queue).problem == refused(queue, declare::id).problem);
    CHECK(refused(exchange).problem ==
          "user 'app' has no write permission for exchange 'e' in vhost 'nov'");
    CHECK(refused("write " + exchange).problem == refused(exchange).problem);
}

TEST_CASE("a 403 that is about no permission") {
    const auto exclusive =
        of(reply_code::access_refused, "ACCESS_REFUSED - queue 'q' in vhost '/' in exclusive use");
    CHECK(exclusive.problem == "queue 'q' has an exclusive consumer");
    const auto reserved =
        of(reply_code::access_refused,
           "ACCESS_REFUSED - queue name 'amq.q' contains reserved prefix 'amq.*'");
    CHECK(reserved.problem == "queue name 'amq.q' contains reserved prefix 'amq.*'");
    const auto internal =
        of(reply_code::access_refused,
           "ACCESS_REFUSED - cannot publish to internal exchange 'e' in vhost '/'");
    CHECK(internal.problem == "cannot publish to internal exchange 'e' in vhost '/'");
    for (const auto& each : {exclusive, reserved, internal}) {
        CHECK(to_int(each.code) == 78);
        CHECK_FALSE(each.remedy.empty());
        CHECK(each.remedy.find("rabbitmqctl") == std::string::npos);
    }
    CHECK(of(reply_code::access_refused, "ACCESS_REFUSED - no").remedy.empty());
}

TEST_CASE("words for a shell") {
    CHECK(shell_word("plain-1") == "plain-1");
    CHECK(shell_word("") == "''");
    CHECK(shell_word("a b$") == "'a b$'");
    CHECK(shell_word("it's") == R"('it'\''s')");
    CHECK(shell_operands({"a", "b c"}) == "a 'b c'");
    CHECK(shell_operands({"a", "-b"}) == "-- a -b");
    CHECK(vhost_option("/") == "-p /");
    CHECK(vhost_option("-v") == "--vhost=-v");
}

TEST_CASE("no broker, no host, no answer") {
    const auto refused = of(asio::error::connection_refused);
    CHECK(refused.problem == "no broker at mq1:5671");
    CHECK(refused.remedy == "is RabbitMQ running? set --url or $AMQP_URL");
    CHECK(to_int(refused.code) == 69);
    const auto short_of_files = of(asio::error::no_descriptors);
    CHECK(short_of_files.problem ==
          "cannot open a socket for mq1:5671; there may be too many open files");
    CHECK(to_int(short_of_files.code) == 75);
    CHECK(of(asio::error::host_not_found).problem == "cannot resolve the host name in mq1:5671");
    CHECK(of(asio::error::timed_out).problem == "timed out connecting to mq1:5671");
    CHECK(of(asio::error::eof).problem == "the connection to mq1:5671 was lost");
    CHECK(of(errc::connection_lost).problem == "the connection to mq1:5671 was lost");
    CHECK(of(errc::request_timed_out).problem == "the broker at mq1:5671 did not answer in time");
    CHECK(of(errc::handshake_timed_out).problem ==
          "mq1:5671 accepted the connection but does not answer");
    CHECK(of(errc::bad_frame_end).problem == "the server at mq1:5671 does not speak AMQP 0-9-1");
    CHECK(to_int(of(errc::heartbeat_missed).code) == 69);
}

TEST_CASE("TLS") {
    const auto expired = of(errc::certificate_expired, "mq1:5671: CN=mq1, until yesterday");
    CHECK(expired.problem ==
          "the server's certificate has expired: mq1:5671: CN=mq1, until yesterday");
    CHECK(expired.remedy == "renew the broker's certificate, or check this machine's clock");
    CHECK(to_int(expired.code) == 69);
    CHECK(of(errc::tls_required, "it answers so").problem ==
          "the server speaks TLS only: mq1:5671");
    CHECK(of(errc::tls_required).remedy == "use amqps:// in --url or $AMQP_URL");
    CHECK(of(errc::tls_not_spoken).remedy.find("amqp://") != std::string::npos);
    CHECK(to_int(of(errc::client_certificate_refused).code) == 77);
    CHECK(to_int(of(errc::tls_options_refused).code) == 78);
    for (const auto code : {errc::certificate_not_yet_valid, errc::certificate_untrusted,
                            errc::certificate_wrong_name, errc::certificate_revoked,
                            errc::certificate_refused, errc::tls_failed}) {
        CHECK(!of(code).remedy.empty());
        CHECK(to_int(of(code).code) == 69);
    }
}

TEST_CASE("the broker stops") {
    const auto said = of(reply_code::connection_forced,
                         "CONNECTION_FORCED - broker forced connection closure with reason "
                         "'shutdown'");
    CHECK(said.problem == "the broker at mq1:5671 closed the connection: broker forced connection "
                          "closure with reason 'shutdown'");
    CHECK(to_int(said.code) == 69);
}

TEST_CASE("paused publishers") {
    CHECK(describe_blocked(true, "low on memory") ==
          "broker paused publishers: low on memory; waiting");
    CHECK(describe_blocked(true, "") == "broker paused publishers; waiting");
    CHECK(describe_blocked(false, "") == "the broker accepts messages again");
}

TEST_CASE("of several hosts, a message names the one that has failed") {
    advice_context cluster = context;
    cluster.hosts = "mq1:5671, mq2:5671";
    const auto problem_at_mq2 = [&cluster](std::error_code code) {
        return advise(taskwire::close_reason{code, {}, false, {}, "mq2:5671"}, cluster).problem;
    };
    CHECK(problem_at_mq2(errc::heartbeat_missed) ==
          "the broker at mq2:5671 has been silent for two heartbeats");
    CHECK(problem_at_mq2(errc::login_refused) == "login refused for user 'app' at mq2:5671");
    CHECK(problem_at_mq2(asio::error::connection_refused) ==
          "no broker at mq2:5671 (tried mq1:5671, mq2:5671)");
}
