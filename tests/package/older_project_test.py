#!/usr/bin/python3
"""The programs of lib/examples/older_project, on the broker of $AMQP_URL.

Usage: older_project_test.py BUILD_FOLDER
"""
import os
import pathlib
import subprocess
import sys
import unittest
import uuid

import pika

LIB = pathlib.Path(__file__).resolve().parents[2] / "lib"
PROGRAMS = pathlib.Path(sys.argv.pop(1))
PATIENCE_S = 120


def status_of(name, *arguments):
    return subprocess.run([PROGRAMS / name, *arguments], timeout=PATIENCE_S, check=False).returncode


class OlderProject(unittest.TestCase):
    def test_the_page_shows_the_recipe(self):
        section = (LIB / "docs/platforms.md").read_text().split("## In a C or older C++ project")[1]
        recipe = section.split("```cmake\n")[1].split("```")[0]
        self.assertIn(recipe, (LIB / "examples/older_project/CMakeLists.txt").read_text())

    def test_both_programs_publish(self):
        url, queue = os.environ["AMQP_URL"], f"older-{uuid.uuid4()}"
        channel = self.enterContext(pika.BlockingConnection(pika.URLParameters(url))).channel()
        channel.queue_declare(queue, durable=True)
        self.addCleanup(channel.queue_delete, queue)
        self.assertEqual((status_of("server", url, queue), status_of("tool", url, queue)), (0, 0))
        self.assertCountEqual([channel.basic_get(queue, auto_ack=True)[2] for _ in range(4)],
                              [b"from a thread", b"from C++11", b"from C", None])

    def test_failures_reach_the_c_program_as_results(self):
        self.assertEqual(status_of("tool", os.environ["AMQP_URL"], f"missing-{uuid.uuid4()}"), 1)
        self.assertEqual(status_of("tool", "no URL", "jobs"), 2)


if __name__ == "__main__":
    unittest.main()
