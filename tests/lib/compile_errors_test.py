"""What would publish the wrong bytes does not compile, and the error names the remedy.

Usage: compile_errors_test.py COMPILER
"""
import subprocess
import sys
import unittest

from harness.paths import SOURCE

COMPILER = sys.argv.pop(1)
PROGRAM = """
#include <nlohmann/json.hpp>
#include <taskwire/blocking.hpp>
#include <taskwire/consumer.hpp>
namespace spec = taskwire::spec;
void publish(const spec::basic::publish&, const spec::basic::properties&);
void build(spec::basic::publish& method, spec::basic::properties& properties, spec::queue::declare& declare,
           const std::string& text, const taskwire::table& fields,
           const taskwire::blocking::consumer& blocking, const taskwire::consumer& consumer) {
    %s;
}
"""


def errors_of(statements):
    done = subprocess.run([COMPILER, "-std=c++23", "-fsyntax-only", f"-I{SOURCE}/proto", f"-I{SOURCE}/lib",
                           "-DASIO_DISABLE_STD_ALIGNED_ALLOC", "-xc++", "-"],
                          input=PROGRAM % statements, capture_output=True, text=True, timeout=300)
    return done.stderr if done.returncode != 0 else ""


class Assignments(unittest.TestCase):
    def test_wrong_ones_are_refused(self):
        errors = errors_of("""
            taskwire::table_view view; view = taskwire::table{fields};
            publish({}, {.delivery_mode = true});
            taskwire::table{{"name", L"wide"}};
            std::string_view type = properties.type ? *properties.type : text""")
        for remedy in "keep the table in a variable", "delivery_mode::persistent", "UTF-8", "?:":
            self.assertIn(remedy, errors)

    def test_sound_ones_compile(self):
        self.assertEqual(errors_of("""
            publish({.routing_key = text + ".failed"},
                    {.headers = taskwire::table{{"a", 1}}, .delivery_mode = 2, .message_id = "order-" + text});
            properties.message_id = text, properties.type = "literal", properties.app_id = std::string_view{text};
            properties.reply_to = properties.type, properties.headers = fields, properties.delivery_mode = 1;
            method.routing_key = {}, method.exchange = {text.data(), 1}, declare.arguments = fields;
            const std::optional<std::string_view> id = properties.message_id;
            const std::optional<std::uint8_t> mode = properties.delivery_mode;
            properties.message_id = id, properties.delivery_mode = mode;
            declare.passive = properties.message_id == id && properties.type == text && properties.delivery_mode == 2
        """), "")


class Handlers(unittest.TestCase):
    def test_other_results_are_refused(self):
        errors = errors_of("""
            blocking.run([](const auto&) { return nlohmann::json{}; });
            blocking.run([](const auto&) { return true; });
            (void)consumer.run([](const auto&) { return nlohmann::ordered_json{}; });
            (void)consumer.run([](const auto&) -> asio::awaitable<int> { co_return 1; })""")
        self.assertEqual(errors.count("static assertion failed: a handler returns nothing, a string"), 4)
        self.assertEqual(errors.count("error:"), 4)

    def test_text_and_bytes_compile(self):
        self.assertEqual(errors_of("""
            blocking.run([](const auto&) { return "literal"; });
            blocking.run([&](const auto&) -> const std::string& { return text; });
            blocking.run([](const auto& request) { return request.body(); });
            blocking.run([](const auto& request) { return request.body_bytes(); });
            blocking.run([](const auto&) { return std::vector<std::byte>{}; });
            blocking.run([](const auto&) { return taskwire::response{.body = nlohmann::json{}.dump()}; })
        """), "")


if __name__ == "__main__":
    unittest.main(verbosity=2)
