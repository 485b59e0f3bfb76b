#include <common/console/redrawn_line.hpp>

#include <doctest/doctest.h>

#include <unistd.h>

#include <fcntl.h>
#include <string>

using std::chrono::milliseconds;
using taskwire::tools::redrawn_line;

namespace {

/// A pipe whose written bytes can be taken out again.
class capture {
  public:
    capture() { REQUIRE(::pipe2(ends_, O_NONBLOCK) == 0); }
    capture(const capture&) = delete;
    capture& operator=(const capture&) = delete;
    ~capture() {
        ::close(ends_[0]);
        ::close(ends_[1]);
    }
    int descriptor() const { return ends_[1]; }
    std::string taken() const {
        char bytes[4096];
        const ssize_t size = ::read(ends_[0], bytes, sizeof bytes);
        return size > 0 ? std::string(bytes, static_cast<std::size_t>(size)) : std::string();
    }

  private:
    int ends_[2] = {-1, -1};
};

const redrawn_line::clock::time_point first_update{std::chrono::hours(1)};

} // namespace

TEST_CASE("the line is drawn at most ten times a second") {
    const capture out;
    redrawn_line line(out.descriptor(), true);
    line.update("one", first_update);
    CHECK(out.taken() == "\r\x1b[Kone");
    CHECK_FALSE(line.due(first_update + milliseconds(99)));
    line.update("two", first_update + milliseconds(99));
    CHECK(out.taken() == "");
    CHECK(line.due(first_update + milliseconds(100)));
    line.update("three", first_update + milliseconds(100));
    CHECK(out.taken() == "\r\x1b[Kthree");
    int drawn = 0;
    for (int ms = 200; ms < 1200; ++ms) {
        line.update("x", first_update + milliseconds(ms));
        drawn += out.taken().empty() ? 0 : 1;
    }
    CHECK(drawn == 10);
}

TEST_CASE("messages go above the line") {
    const capture out;
    redrawn_line line(out.descriptor(), true);
    line.print("before\n");
    CHECK(out.taken() == "before\n");
    line.update("50%", first_update);
    out.taken();
    line.print("message\n");
    CHECK(out.taken() == "\r\x1b[Kmessage\n50%");
    line.erase();
    CHECK(out.taken() == "\r\x1b[K");
    line.erase();
    CHECK(out.taken() == "");
    line.print("after\n");
    CHECK(out.taken() == "after\n");
}

TEST_CASE("the line is drawn below output that has no final newline") {
    const capture out;
    redrawn_line line(out.descriptor(), true);
    taskwire::tools::output other(out.descriptor());
    line.share_terminal_with(other);
    other.write_at_once("apple");
    line.update("50%", first_update);
    other.write_at_once("banana\n");
    line.print("message\n");
    CHECK(out.taken() == "apple\n\r\x1b[K50%\r\x1b[Kbanana\nmessage\n");
}

TEST_CASE("a line that another program redraws takes the place of ours") {
    const capture out;
    redrawn_line line(out.descriptor(), true);
    line.update("ours", first_update);
    out.taken();
    line.lend();
    line.forward("1%\r");
    line.forward("2");
    line.update("ours", first_update + milliseconds(100));
    line.forward("%\n");
    line.update("ours", first_update + milliseconds(200));
    CHECK(out.taken() == "\r\x1b[K1%\r2%\n\r\x1b[Kours");
    line.forward("\r3%");
    line.print("message\n");
    line.forward("\r4%");
    line.reclaim();
    line.update("ours", first_update + milliseconds(300));
    CHECK(out.taken() == "\r\x1b[K\r3%\nmessage\n\r4%\n\r\x1b[Kours");
}

TEST_CASE("forwarded lines are dropped whole, and counted, if nobody reads until our exit") {
    const capture out;
    const std::string half(500, 'x');
    {
        redrawn_line line(out.descriptor(), false);
        for (int i = 0; i < 3'000; ++i) {
            line.forward(half);
            line.forward(half + "\n");
        }
    }
    std::string taken;
    for (std::string more = out.taken(); !more.empty(); more = out.taken())
        taken += more;
    std::size_t kept = 0;
    for (; taken.starts_with(half + half + "\n"); ++kept)
        taken.erase(0, 1'001);
    CHECK(taken ==
          "[" + std::to_string(3'000 - kept) + " lines dropped: they were not read in time]\n");
}

TEST_CASE("the line goes away with its object") {
    const capture out;
    {
        redrawn_line line(out.descriptor(), true);
        line.update("50%", first_update);
        out.taken();
    }
    CHECK(out.taken() == "\r\x1b[K");
}

TEST_CASE("without a terminal only messages are written") {
    const capture out;
    {
        redrawn_line line(out.descriptor(), false);
        CHECK_FALSE(line.enabled());
        CHECK_FALSE(line.due(first_update));
        line.update("50%", first_update);
        line.print("message\n");
    }
    CHECK(out.taken() == "message\n");
}

TEST_CASE("what nobody reads is kept up to a bound, and then counted") {
    const capture out;
    const std::string message(999, 'x');
    std::string taken;
    {
        redrawn_line line(out.descriptor(), false);
        for (int i = 0; i < 2'000; ++i)
            line.print(message + "\n");
        for (std::string more = out.taken(); !more.empty(); more = out.taken())
            taken += more;
        CHECK(taken.size() >= 4096); // the pipe is full
        // A reader that comes back gets the kept lines, and the number of those left out.
        while (taken.find("lines dropped") == std::string::npos) {
            line.print("now\n");
            for (std::string more = out.taken(); !more.empty(); more = out.taken())
                taken += more;
        }
    }
    const std::size_t begin = taken.find('[');
    const int left_out = std::stoi(taken.substr(begin + 1));
    CHECK(taken.find("\n[") == begin - 1);
    CHECK(begin > redrawn_line::backlog_max - 2 * message.size());
    CHECK(static_cast<std::size_t>(left_out) + begin / (message.size() + 1) == 2'000);
}
