"""What would publish the wrong bytes does not compile, and the error names the remedy.

Usage: field_types_test.py COMPILER
"""
import subprocess
import sys
import unittest

from harness.paths import SOURCE

COMPILER = sys.argv.pop(1)
PROGRAM = """
#include <taskwire/spec.gen.hpp>
namespace spec = taskwire::spec;
void publish(const spec::basic::publish&, const spec::basic::properties&);
void build(spec::basic::publish& method, spec::basic::properties& properties, spec::queue::declare& declare,
           const std::string& text, const taskwire::table& fields) {
    %s;
}
"""


def errors_of(statements):
    done = subprocess.run([COMPILER, "-std=c++23", "-fsyntax-only", f"-I{SOURCE}/proto", "-xc++", "-"],
                          input=PROGRAM % statements, capture_output=True, text=True, timeout=300)
    return done.stderr if done.returncode != 0 else ""


class Assignments(unittest.TestCase):
    def test_wrong_ones_are_refused(self):
        for statement, remedy in {'properties.message_id = "order-" + text': "message_properties",
                                  'properties.type = std::optional{text + "s"}': "message_properties",
                                  'method.routing_key = text + ".failed"': "keep the string in a variable",
                                  'properties.headers = taskwire::table{{"a", 1}}': "message_properties",
                                  "declare.arguments = taskwire::table{fields}": "keep the table in a variable",
                                  "publish({}, {.delivery_mode = true})": "delivery_mode::persistent",
                                  'taskwire::table{{"name", L"wide"}}': "UTF-8"}.items():
            with self.subTest(statement):
                self.assertIn(remedy, errors_of(statement))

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


if __name__ == "__main__":
    unittest.main(verbosity=2)
