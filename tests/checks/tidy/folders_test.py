#!/usr/bin/env python3
"""Each folder of tools/ includes only the headers of the folders that it links in folders.cmake.

A unity build compiles the folders together, so this runs the preprocessor on each folder's own
library, which finds no other headers.
"""
import json
import re
import shlex
import subprocess
import unittest

from harness import paths

FOLDER_OBJECT = re.compile(r" -o \S*/taskwire_tools_(?!unity)(\w+)\.dir/\S+")


class Folders(unittest.TestCase):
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


if __name__ == "__main__":
    unittest.main()
