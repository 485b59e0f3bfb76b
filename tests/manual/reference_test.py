"""The reference pages have a table entry for each name that the sources in tools/ give a command or the broker.

Usage: reference_test.py ROOT
"""
import pathlib
import re
import sys
import unittest

TOOLS = pathlib.Path(sys.argv.pop(1)) / "tools"


def in_sources(files, *patterns):
    text = "".join(each.read_text(encoding="utf-8") for each in TOOLS.glob(files))
    return {name for each in patterns for name in re.findall(each, text)}


def in_tables(page, heading):
    """The names in backquotes in the tables of one section, with its subsections."""
    section = (TOOLS / "docs" / page).read_text(encoding="utf-8").split(f"\n## {heading}\n")[1].split("\n## ")[0]
    rows = "\n".join(re.findall(r"^\|.*", section, re.M))
    return {each.removeprefix("$").removesuffix("<NAME>") for each in re.findall(r"`([^`]+)`", rows)}


class Reference(unittest.TestCase):
    def assert_documented(self, names, count_min, page, heading):
        self.assertGreaterEqual(len(names), count_min, f"this test's patterns find only {sorted(names)}")
        self.assertEqual(sorted(names - in_tables(page, heading)), [], f"missing in {page}, under '{heading}'")

    def test_each_variable(self):
        names = in_sources("**/*.[ch]pp", r'"(TASK_[A-Z0-9_]+)')
        self.assert_documented(names, 22, "commands.md", "Environment variables")

    def test_each_placeholder(self):
        self.assert_documented(in_sources("worker/substitution.cpp", r'"(\{\w+\})"'), 4, "commands.md", "Placeholders")

    def test_each_metadata_field(self):
        names = in_sources("worker/metadata.cpp", r'\["(\w+)"\]', r'\badd\(\s*"(\w+)"')
        self.assert_documented(names, 24, "commands.md", "Metadata")

    def test_each_header(self):
        names = in_sources("**/*.[ch]pp", r'"(task-[a-z-]+)"', r'\w_header\s*=\s*"([^"]+)"',
                           r'headers_?(?:\(\))?\.append\(\s*"([^"]+)"',
                           r'\bappend_\w+\(\s*[\w.]*headers_?(?:\(\))?,\s*"([^"]+)"')
        self.assert_documented(names, 23, "task-format.md", "Headers")

    def test_each_queue_argument(self):
        self.assert_documented(in_sources("task_format/queue_plan.cpp", r'"(x-[a-z-]+)"'), 7,
                               "task-format.md", "Queues")


if __name__ == "__main__":
    unittest.main(verbosity=2)
