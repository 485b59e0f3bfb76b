#include "tools/support/delivered.hpp"
#include "tools/support/read_output.hpp"

#include <commands/worker/runners/body_writer.hpp>

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

using namespace taskwire;
using namespace taskwire::tools;
using std::chrono::milliseconds;
using numbers = std::vector<std::size_t>;

namespace {

struct writing : read_output {
    worker::body_writer bodies{*out, '\n', [this](const numbers& more) {
                                   written.insert(written.end(), more.begin(), more.end());
                               }};
    numbers written;

    void write(std::size_t number, std::string_view body) {
        bodies.write(number, std::make_shared<const delivery>(delivered({}, false, body)));
    }
};

const std::string large(3'000'000, 'x');

} // namespace

TEST_CASE("each body is written with its terminator, and told") {
    writing with;
    with.write(1, "one");
    with.write(2, "");
    with.write(3, large);
    with.write(4, "four");
    CHECK((with.read(3'000'011) == "one\n\n" + large + "\nfour\n"));
    with.run_for(milliseconds{10});
    CHECK(with.written == numbers{1, 2, 3, 4});
}

TEST_CASE("while the reader is slow, the output gets only pieces") {
    writing with;
    with.write(1, large);
    with.write(2, large);
    with.run_for(milliseconds{10});
    CHECK(with.out->pending() < 1'000'000);
    CHECK(with.written.empty());
    with.read(3'000'001);
    with.run_for(milliseconds{10});
    CHECK(with.written == numbers{1});
}

TEST_CASE("a forgotten body is not written, or to its end") {
    writing with;
    with.write(1, large);
    with.write(2, "two");
    with.write(3, "three");
    CHECK(with.bodies.forget(1)); // it has begun
    CHECK(with.bodies.forget(2));
    CHECK_FALSE(with.bodies.forget(7)); // there is none
    CHECK((with.read(3'000'007) == large + "\nthree\n"));
    with.run_for(milliseconds{10});
    CHECK(with.written == numbers{3});
}
