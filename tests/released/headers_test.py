"""Each released header, included alone, declares every name that it declared in a release: its own,
and those of the headers that it included.

Usage: headers_test.py COMPILER [FLAG...]
"""
import collections
import pathlib
import subprocess
import sys
import tomllib
import unittest

COMPILER = sys.argv[1:]


def reachable(release, header):
    found, pending = set(), [header]
    while pending:
        each = pending.pop()
        if each not in found:
            found.add(each)
            pending += release[each]["includes"]
    return found


def promised_names():
    names = collections.defaultdict(set)
    release = {}
    for path in sorted(pathlib.Path(__file__).parent.glob("v*/headers.toml")):
        release |= tomllib.loads(path.read_text())  # a file may omit the headers that have not changed
        for header in release:
            for each in reachable(release, header):
                names[header].update(release[each]["names"])
    return names


class Headers(unittest.TestCase):
    def test_each_alone(self):
        promised = promised_names()
        self.assertIn("proto::outcome", promised["publisher_options.hpp"])
        for header, names in promised.items():
            source = f"#include <taskwire/{header}>\n" + "".join(
                f"namespace n{number} {{ using taskwire::{name}; }}\n"
                for number, name in enumerate(sorted(names)))
            done = subprocess.run([*COMPILER, "-std=c++20", "-fsyntax-only", "-x", "c++", "-"],
                                  input=source, capture_output=True, text=True, check=False)
            with self.subTest(header=header):
                self.assertEqual(0, done.returncode, done.stderr)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=1)
