#include <commands/producer/kept_input.hpp>
#include <commands/producer/kept_parts.hpp>

#include <doctest/doctest.h>

#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

using taskwire::tools::producer::kept_input;
using taskwire::tools::producer::kept_parts;

namespace {

/// A folder for FILE, and what is in it.
class place {
  public:
    place() { REQUIRE(::mkdtemp(folder_.data()) != nullptr); }
    place(const place&) = delete;
    place& operator=(const place&) = delete;
    ~place() { std::filesystem::remove_all(folder_); }

    std::string file(const std::string& name = "left") const { return folder_ + "/" + name; }
    void write(const std::string& content) const { std::ofstream(file()) << content; }
    std::string content(const std::string& name = "left") const {
        std::ifstream in(file(name));
        return {std::istreambuf_iterator<char>(in), {}};
    }
    std::size_t count() const {
        return static_cast<std::size_t>(
            std::distance(std::filesystem::directory_iterator(folder_), {}));
    }

  private:
    std::string folder_ = "/tmp/taskwire-kept-test-XXXXXX";
};

std::string written(const std::vector<kept_parts::part>& parts) {
    std::string text;
    for (const auto& [begin, end] : parts)
        text += std::to_string(begin) + "-" + std::to_string(end) + " ";
    return text;
}

/// Files of this process can grow to `size` bytes only, as on a full disk.
class full_disk {
  public:
    explicit full_disk(rlim_t size) : heeded_(std::signal(SIGXFSZ, SIG_IGN)) {
        REQUIRE(::getrlimit(RLIMIT_FSIZE, &before_) == 0);
        const rlimit small{size, before_.rlim_max};
        REQUIRE(::setrlimit(RLIMIT_FSIZE, &small) == 0);
    }
    full_disk(const full_disk&) = delete;
    full_disk& operator=(const full_disk&) = delete;
    ~full_disk() {
        ::setrlimit(RLIMIT_FSIZE, &before_);
        std::signal(SIGXFSZ, heeded_);
    }

  private:
    rlimit before_{};
    void (*heeded_)(int);
};

} // namespace

TEST_CASE("the parts of a file that are still needed") {
    kept_parts parts;
    parts.add(10);
    CHECK(written(parts.parts()) == "0-10 ");
    parts.settle(0, 2, false);
    parts.settle(2, 4, true);
    parts.settle(4, 5, true);
    parts.settle(6, 7, true); // after an empty line
    CHECK(parts.surplus() == 3);
    CHECK(parts.needed() == 7);
    CHECK_FALSE(parts.is_surplus_at_end());
    CHECK(written(parts.parts()) == "2-5 6-7 7-10 ");
    parts.on_shortened();
    CHECK(written(parts.parts()) == "0-4 4-7 ");
    parts.add(2);
    parts.settle(7, 11, false);
    CHECK_FALSE(parts.is_surplus_at_end());
    parts.settle(11, 12, false);
    CHECK(parts.is_surplus_at_end());
    CHECK(parts.needed() == 4);
    parts.on_shortened();
    parts.add(5);
    parts.take_back(14);
    CHECK(written(parts.parts()) == "0-4 4-6 ");
}

TEST_CASE("a new file has each task from the moment when it was read") {
    const place at;
    kept_input kept(at.file());
    CHECK(at.content().empty());
    CHECK_FALSE(kept.read(0, "a\nb\nc\n"));
    CHECK(at.content() == "a\nb\nc\n");
    kept.settle(0, 2, false);
    kept.settle(2, 4, true);
    kept.settle(4, 6, false);
    CHECK_FALSE(kept.finish(false));
    CHECK(at.content() == "b\n");
    CHECK(at.count() == 1);
}

TEST_CASE("once all tasks are settled, the file has no others than it needs") {
    const place at;
    kept_input kept(at.file());
    CHECK_FALSE(kept.read(0, "a\nb\nc\n"));
    kept.settle(0, 2, true);
    kept.settle(2, 4, false);
    kept.settle(4, 6, false);
    CHECK(at.content() == "a\n");
    CHECK_FALSE(kept.read(6, "d\n"));
    CHECK(at.content() == "a\nd\n");
}

TEST_CASE("confirmed tasks do not pile up") {
    const place at;
    kept_input kept(at.file());
    const std::string task = std::string(999, 'x') + "\n";
    CHECK_FALSE(kept.read(0, "first\n"));
    kept.settle(0, 6, true);
    std::uint64_t end = 6;
    for (int i = 0; i < 1000; ++i) {
        CHECK_FALSE(kept.read(end, task));
        if (i > 0)
            kept.settle(end - 1000, end, false); // one is always on its way
        end += 1000;
        CHECK(std::filesystem::file_size(at.file()) < 264'000);
    }
    CHECK(at.content().substr(0, 7) == "first\nx");
    CHECK_FALSE(kept.finish(false));
    CHECK(at.content() == "first\n" + task);
}

TEST_CASE("a file that exists stays as it is until the run ends") {
    const place at;
    at.write("old\n");
    REQUIRE(::chmod(at.file().c_str(), 0600) == 0);
    {
        kept_input killed(at.file());
        CHECK_FALSE(killed.read(0, "a\n"));
        CHECK(at.content() == "old\n");
        CHECK(std::filesystem::path(killed.name()).string().find(at.file() + ".unconfirmed.") == 0);
        CHECK(at.content(std::filesystem::path(killed.name()).filename()) == "a\n");
    }
    CHECK(at.count() == 2);
    kept_input kept(at.file());
    CHECK_FALSE(kept.read(0, "b\nc\n"));
    kept.settle(0, 2, false);
    kept.settle(2, 4, true);
    CHECK(at.content() == "old\n");
    CHECK_FALSE(kept.finish(false));
    CHECK(at.content() == "c\n");
    CHECK(at.count() == 2);
    struct stat status{};
    REQUIRE(::stat(at.file().c_str(), &status) == 0);
    CHECK((status.st_mode & 0777) == 0600);
}

TEST_CASE("a run that stops before the end of its input leaves what it may not have read") {
    const place at;
    const auto stop_after = [&at](const std::string& input) {
        at.write("a\nb\nc\n");
        kept_input kept(at.file());
        if (!input.empty())
            CHECK_FALSE(kept.read(0, input));
        if (input.size() >= 2)
            kept.settle(0, 2, true);
        if (input.size() >= 4)
            kept.settle(2, 4, false);
        CHECK_FALSE(kept.finish(true));
        return at.content();
    };
    CHECK(stop_after("") == "a\nb\nc\n");
    CHECK(stop_after("a\nb\n") == "a\nc\n");       // it feeds itself
    CHECK(stop_after("c\nb\n") == "c\na\nb\nc\n"); // perhaps it does
    CHECK(stop_after("x\ny\n") == "x\na\nb\nc\n");
    CHECK(stop_after("a\nb\nc\nd\n") == "a\nc\nd\n");
}

TEST_CASE("a run without tasks of its own to keep empties the file only at its end") {
    const place at;
    at.write("old\n");
    kept_input kept(at.file());
    CHECK(at.content() == "old\n");
    CHECK_FALSE(kept.finish(false));
    CHECK(at.content().empty());
    CHECK(at.count() == 1);
}

TEST_CASE("a full disk gets whole tasks only") {
    const place at;
    kept_input kept(at.file());
    const full_disk disk(10);
    CHECK_FALSE(kept.append("1234567\n"));
    CHECK(kept.append("1234567\n") == std::errc::file_too_large);
    CHECK(kept.read(0, "1234567\n") == std::errc::file_too_large);
    CHECK(at.content() == "1234567\n");
    CHECK_FALSE(kept.append("1\n"));
    CHECK_FALSE(kept.finish(false));
    CHECK(at.content() == "1234567\n1\n");
}

TEST_CASE("what has no place beside the old file is not lost") {
    const place at;
    const std::string name(250, 'n'); // too long for a longer one
    std::ofstream(at.file(name)) << "old\n";
    kept_input kept(at.file(name));
    CHECK_FALSE(kept.read(0, "a\nb\n"));
    kept.settle(0, 2, false);
    kept.settle(2, 4, true);
    CHECK(kept.name().empty());
    CHECK(at.content(name) == "old\n");
    CHECK_FALSE(kept.finish(false));
    CHECK(at.content(name) == "b\n");
    CHECK(at.count() == 1);
}
