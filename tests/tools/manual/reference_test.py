"""The reference pages have a table entry for each name that the sources in tools/ give a command or the broker,
and the READMEs agree on how to link."""
import re
import unittest

from harness.paths import TOOLS

TASK_FORMAT = "../lib/taskwire/detail/task_format"


def in_sources(files, *patterns):
    text = "".join(each.read_text(encoding="utf-8") for each in TOOLS.glob(files))
    return {name for each in patterns for name in re.findall(each, text)}


def in_tables(page, heading):
    """The names in backquotes in the tables of one section, with its subsections."""
    section = (TOOLS / "docs" / page).read_text(encoding="utf-8").split(f"\n## {heading}\n")[1].split("\n## ")[0]
    rows = "\n".join(re.findall(r"^\|.*", section, re.M))
    return {each.removeprefix("$").split("<")[0] for each in re.findall(r"`([^`]+)`", rows)}


class Reference(unittest.TestCase):
    def assert_documented(self, names, count_min, page, heading):
        self.assertGreaterEqual(len(names), count_min, f"this test's patterns find only {sorted(names)}")
        self.assertEqual(sorted(names - in_tables(page, heading)), [], f"missing in {page}, under '{heading}'")

    def test_each_variable(self):
        names = in_sources("**/*.[ch]pp", r'"(TASK_[A-Z0-9_]+)', r'"(TRACE[A-Z]+)"')
        self.assert_documented(names, 22, "commands.md", "Environment variables")

    def test_each_placeholder(self):
        self.assert_documented(in_sources("commands/worker/command/placeholders.cpp", r'"(\{[\w./]+\})"'), 8,
                               "commands.md", "Placeholders")

    def test_each_metadata_field(self):
        names = in_sources("commands/worker/runners/metadata.cpp", r'\["(\w+)"\]', r'\badd\(\s*"(\w+)"')
        self.assert_documented(names, 24, "commands.md", "Metadata")

    def test_each_header(self):
        names = in_sources("**/*.[ch]pp", r'"(task-[a-z-]+)"', r'\w_header\s*=\s*"([^"]+)"',
                           r'headers_?(?:\(\))?\.append\(\s*"([^"]+)"',
                           r'\bappend_\w+\(\s*[\w.]*headers_?(?:\(\))?,\s*"([^"]+)"')
        names |= in_sources(f"{TASK_FORMAT}/headers.hpp", r'\w_header\s*=\s*"([^"]+)"')
        self.assert_documented(names, 23, "task-format.md", "Headers")

    def test_each_queue_argument(self):
        self.assert_documented(in_sources(f"{TASK_FORMAT}/queue_plan.cpp", r'"(x-[a-z-]+)"'), 7,
                               "task-format.md", "Queues")


class Readme(unittest.TestCase):
    """package/install_test.py builds and runs the README's program."""

    def blocks(self, language, page="README.md"):
        return re.findall(rf"^```{language}\n(.*?)^```", (TOOLS.parent / page).read_text(encoding="utf-8"), re.S | re.M)

    def test_the_cmake_lines_are_the_librarys(self):
        shown = self.blocks("cmake")[0]
        for line in self.blocks("cmake", "lib/README.md")[0].splitlines():
            self.assertIn(line.partition("#")[0].strip(), shown)


if __name__ == "__main__":
    unittest.main(verbosity=2)
