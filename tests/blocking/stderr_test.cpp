#if !defined(_WIN32)

#include <unistd.h>

#include <cstdio>

#include "played.hpp"

/// What a client prints when the program has no callback that could learn of a problem.
namespace taskwire::test {
namespace {

/// Redirects stderr to a file while it lives.
class captured_stderr {
  public:
    captured_stderr() { ::dup2(::fileno(file_), STDERR_FILENO); }
    captured_stderr(const captured_stderr&) = delete;
    captured_stderr& operator=(const captured_stderr&) = delete;
    ~captured_stderr() {
        ::dup2(original_, STDERR_FILENO);
        ::close(original_);
        static_cast<void>(std::fclose(file_));
    }

    std::string text() const {
        std::string bytes(4'096, '\0');
        const auto size = ::pread(::fileno(file_), bytes.data(), bytes.size(), 0);
        return bytes.substr(0, static_cast<std::size_t>(size));
    }

  private:
    std::FILE* file_ = std::tmpfile();
    int original_ = ::dup(STDERR_FILENO);
};

template <class Method, class Reply>
void request_and_answer(played& pair, const Method& method, const Reply& reply, bool is_first) {
    auto request = aside([&] { return pair.near->request(method); });
    if (is_first)
        pair.far.open_channel();
    pair.far.send(pair.far.expect<Method>().channel, reply);
    request.get();
}

/// Sends basic.qos twice, and then has two queues refused in a recovery.
std::string stderr_with(const client_options& options) {
    const captured_stderr output;
    played pair{{}, options};
    request_and_answer(pair, basic::qos{.prefetch_count = 5}, basic::qos_ok{}, true);
    request_and_answer(pair, basic::qos{.prefetch_count = 6}, basic::qos_ok{}, false);
    for (const std::string_view name : {"a\tb", "c"})
        request_and_answer(pair, spec::queue::declare{.queue = name}, spec::queue::declare_ok{name},
                           false);
    pair.far.hang_up();
    pair.accept();
    for (int count = 0; count < 2; ++count) {
        const auto channel = pair.far.open_channel();
        pair.far.expect<spec::queue::declare>();
        pair.far.send(channel, spec::channel::close{403, "ACCESS_REFUSED - no", 50, 10});
        pair.far.expect<spec::channel::close_ok>();
    }
    pair.open_publisher(); // it opens when the recovery is over
    return output.text();
}

} // namespace

TEST_SUITE_BEGIN("process");

TEST_CASE("a client without callbacks prints what would go unnoticed") {
    const auto text = stderr_with({});
    const auto second_line = text.find('\n') + 1;
    CHECK(text.starts_with("taskwire: basic.qos "));
    CHECK(text.find("prefetch_count") < second_line);
    CHECK(text.substr(second_line) == "taskwire: not restored after a reconnect: queue.declare "
                                      "a?b: ACCESS_REFUSED - no (and 1 more)\n");
}

TEST_CASE("a client with a callback prints nothing") {
    client_options options;
    SUBCASE("on_event") {
        options.on_event = [](const any_client_event&) {};
        CHECK(stderr_with(options).empty());
    }
    SUBCASE("on_log") {
        int qos_warning_count = 0;
        options.connect.on_log = [&](log_level level, std::string_view line, std::string_view) {
            if (level == log_level::warning && line.find("prefetch_count") != std::string::npos)
                ++qos_warning_count;
        };
        CHECK(stderr_with(options).empty());
        CHECK(qos_warning_count == 1);
    }
}

TEST_SUITE_END();

} // namespace taskwire::test

#endif
