#!/usr/bin/env python3
"""What taskwire worker gives to commands, and what it prints, to readers of every speed."""
import json
import os
import re
import signal
import sys
import time

import worker_support
from worker_support import Gate, WorkerCase

MEBIBYTE = 1 << 20


class SlowReaders(WorkerCase):
    def read_slowly(self, process, size):
        """Returns the output, but for the last byte, and the worker's peak of memory until then."""
        out = bytearray()
        while len(out) < size - 1:
            # Not read(), which would take more and keep it.
            out += os.read(process.stdout.fileno(), size - 1 - len(out))
            time.sleep(0.001)  # 64 KiB a millisecond: slower than the broker
        with open(f"/proc/{process.pid}/status", encoding="ascii") as file:
            peak = int(re.search(r"VmHWM:\s*(\d+) kB", file.read())[1]) * 1024
        if os.environ.get("TASKWIRE_SANITIZE"):  # sanitizers need memory, too
            peak = 0
        return bytes(out), peak

    def test_bodies_wait_in_the_broker(self):
        bodies = [bytes([65 + number]) * 2 * MEBIBYTE for number in range(30)]
        self.given(*bodies)
        process = self.start("--exit-when-empty", self.queue)
        expected = b"\n".join(bodies) + b"\n"
        out, peak = self.read_slowly(process, len(expected))
        rest, _ = self.finish(process, expect=0)
        self.assertTrue(out + rest == expected, "each body once, in order")
        self.assertLess(peak, 50 * MEBIBYTE)
        self.assertEqual(self.count(), 0)

    def test_commands_wait_with_their_output(self):
        self.given(b"1", b"2")
        size = 24 * MEBIBYTE
        process = self.start("--exit-when-empty", "-j", "2", self.queue, "--shell",
                             f"head -c {size} <(yes)")
        out, peak = self.read_slowly(process, 2 * size)
        rest, _ = self.finish(process, expect=0)
        self.assertTrue(out + rest == b"y\n" * size)
        self.assertLess(peak, 30 * MEBIBYTE)

    def test_one_that_reads_nothing_holds_up_no_stop(self):
        for command in ([], ["--shell", "cat; cat"]):
            with self.subTest(command):
                self.given(*[b"x" * MEBIBYTE] * 20)
                process = self.start(self.queue, *command)
                process.stdout.read(1)
                process.send_signal(signal.SIGTERM)
                self.assertEqual(process.wait(timeout=worker_support.PATIENCE_S), 75)
                self.assertIn(b"stdout is not being read", process.stderr.read())
                self.until_count(20)
                self.channel.queue_purge(self.queue)

    def test_nor_does_it_with_the_output_of_a_task_that_has_failed(self):
        self.given(b"task")
        process = self.start("--drain-timeout", "100ms", "--retry", "none", self.queue, "--shell",
                             "head -c 300000 <(yes); exit 1")
        self.hear(process, "moved to")
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(timeout=worker_support.PATIENCE_S), 75)
        self.assertIn(b"stdout is not being read", process.stderr.read())


class Lines(WorkerCase):
    def test_long_ones_of_parallel_commands_stay_whole(self):
        self.given(*(b"%d\n" % number for number in range(40)))
        out, _ = self.work("-j", "4", "--exit-when-empty", self.queue, "--shell",
                           'read n; printf "%070000d\\n" $n')
        self.assertEqual(sorted(out.splitlines()), [b"%070000d" % number for number in range(40)])

    def test_half_a_line_holds_nobody_up(self):
        gate = Gate(self.folder.name)
        self.given(b"long")
        process = self.start("-j", "2", "--exit-when-empty", "--no-final-newline", self.queue, "--shell",
                             f'read kind || {{ printf "%070000d" 1; {gate.shell()}; }}; echo $kind')
        gate.await_begun()
        self.publish(b"short\n")
        self.assertEqual(process.stdout.read(70_007), b"%070000d\nshort\n" % 1)
        gate.let_go()
        out, _ = self.finish(process, expect=0)
        self.assertEqual(out, b"long\n")

    def test_a_last_one_without_newline_can_get_it(self):
        lines = "while read -r line; do echo \"<$line>\"; done"
        for option, body, expected in [(["--no-final-newline"], b"a\nb", b"<a>\n"),
                                       (["--final-newline"], b"a\nb", b"<a>\n<b>\n"),
                                       (["--final-newline"], b"a\nb\n", b"<a>\n<b>\n")]:
            self.given(body)
            for command in (["--shell", lines], ["sh", "-c", lines + ' <"$1"', "sh", "{file}"]):
                with self.subTest(option=option, body=body, command=command):
                    self.given(body)
                    out, _ = self.work("--once", *option, self.queue, *command)
                    self.assertEqual(out, expected)


class Variables(WorkerCase):
    def behind_a_wrapper(self, line, *options):
        """Python's subprocess closes descriptor 3."""
        out, _ = self.work("--exit-when-empty", *options, self.queue, sys.executable, "-c",
                           f"import subprocess; subprocess.run({line!r}, shell=True, check=True)",
                           env={**os.environ, "TMPDIR": self.folder.name})
        self.assertEqual(os.listdir(self.folder.name), [])
        return [json.loads(each) for each in out.splitlines()]

    def test_the_metadata_survives_a_wrapper(self):
        self.given(b"", headers={"list": [1]})
        found = self.behind_a_wrapper('printf %s "$TASK_METADATA$TASK_METADATA_FILE"')
        self.assertEqual([each["headers"] for each in found], [{"list": [1]}])

    def test_large_metadata_and_that_of_a_batch_is_in_a_file(self):
        self.given(b"", headers={"large": "x" * 100_000})
        found = self.behind_a_wrapper('printf %s "$TASK_METADATA"; cat "$TASK_METADATA_FILE"')
        self.assertEqual([len(each["headers"]["large"]) for each in found], [100_000])
        self.given(b"1", b"22")
        found = self.behind_a_wrapper('cat "$TASK_METADATA_FILE"', "--batch", "2")
        self.assertEqual([each["body_size"] for each in found], [1, 2])

    def test_headers_with_colliding_names_have_a_variable_each(self):
        self.given(b"", b"", headers={"\u00e4": "one", "\u00f6": "two"})
        out, err = self.work("--exit-when-empty", self.queue, "--shell",
                             "echo $TASK_H___ $TASK_H_0xc3a4 $TASK_H_0xc3b6")
        self.assertEqual(out, b"one one two\n" * 2)
        self.assertEqual(err.count("both map to $TASK_H___,"), 1)


class Files(WorkerCase):
    def test_without_a_temporary_folder_there_is_another(self):
        self.given(b"body")
        out, _ = self.work("--once", self.queue, "cat", "{file}",
                           env={**os.environ, "TMPDIR": "/nonexistent"})
        self.assertEqual(out, b"body")


if __name__ == "__main__":
    worker_support.main()
