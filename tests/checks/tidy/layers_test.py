#!/usr/bin/env python3
"""Each folder of lib/taskwire/detail includes only those that precede it in the table of architecture.md."""
import re
import unittest

from harness import paths

DETAIL = paths.SOURCE / "lib/taskwire/detail"
# architecture.md gives the reason.
EXCEPTIONS = {f"session/channel_core.cpp includes {folder}/" for folder in ("consuming", "publishing", "rpc")}


class Layers(unittest.TestCase):
    def setUp(self):
        self.order = re.findall(r"^\| `(\w+)/` \|", (paths.SOURCE / "lib/docs/architecture.md").read_text(), re.M)

    def test_the_table_lists_each_folder(self):
        self.assertCountEqual(self.order, [each.name for each in DETAIL.iterdir()])

    def test_no_folder_includes_a_later_one(self):
        backward = {f"{source.relative_to(DETAIL)} includes {included}/"
                    for source in sorted(DETAIL.glob("*/*"))
                    for included in re.findall(r"#include <taskwire/detail/(\w+)/", source.read_text())
                    if self.order.index(included) > self.order.index(source.parent.name)}
        self.assertEqual(backward, EXCEPTIONS)


if __name__ == "__main__":
    unittest.main()
