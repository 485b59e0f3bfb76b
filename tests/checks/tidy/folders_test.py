#!/usr/bin/env python3
"""The dependencies between the folders of tools/, and within the worker, run one way."""
import json
import re
import shlex
import subprocess
import unittest

from harness import paths

FOLDER_OBJECT = re.compile(r" -o \S*/taskwire_tools_(?!unity)(\w+)\.dir/\S+")
WORKER = paths.SOURCE / "tools/commands/worker"


def part_of(path):
    """The folder of a path in the worker, as in "intake/", or else its name without the extension."""
    return re.match(r"\w+/?", path)[0]


class Folders(unittest.TestCase):
    """Each folder includes only the headers of the folders that it links in folders.cmake.

    A unity build compiles the folders together, so this runs the preprocessor on each folder's own
    library, which finds no other headers.
    """

    def test_each_sees_only_what_it_links(self):
        folders = set()
        for entry in json.loads((paths.BUILD / "compile_commands.json").read_text()):
            if found := FOLDER_OBJECT.search(entry["command"]):
                folders.add(found[1])
                command = shlex.split(entry["command"].replace(found[0], " -M"))
                done = subprocess.run(command, cwd=entry["directory"], capture_output=True, text=True)
                with self.subTest(folder=found[1]):
                    self.assertEqual(done.returncode, 0, done.stderr)
        table = (paths.SOURCE / "tools/folders.cmake").read_text()
        self.assertEqual(len(folders), table.count("\ntaskwire_add_folder("))


class WorkerOrder(unittest.TestCase):
    """The worker is one library, so the order of its parts is the table in tools/README.md."""

    def setUp(self):
        page = (paths.SOURCE / "tools/README.md").read_text()
        table = page.split("| in `commands/worker/` |")[1].split("\n\n")[0]
        self.rows = {part: row for row, cell in enumerate(re.findall(r"^\| (.*?) \|", table, re.M))
                     for part in re.findall(r"`(.*?)`", cell)}
        self.sources = {str(each.relative_to(WORKER)): each.read_text() for each in WORKER.rglob("*.[ch]pp")}

    def test_the_table_lists_each_part(self):
        self.assertEqual(set(self.rows), set(map(part_of, self.sources)))

    def test_no_part_includes_a_higher_one(self):
        backward = {f"{source} includes {header}" for source, text in self.sources.items()
                    for header in re.findall(r"#include <commands/worker/(.*)>", text)
                    if self.rows[part_of(header)] < self.rows[part_of(source)]}
        self.assertEqual(backward, set())


if __name__ == "__main__":
    unittest.main()
