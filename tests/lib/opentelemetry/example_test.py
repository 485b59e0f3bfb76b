#!/usr/bin/env python3
"""The OpenTelemetry example with the real SDK, on the broker of $AMQP_URL.

Usage: example_test.py SDK COMPILER ARGUMENT...

SDK is the folder into which conda-forge's package is installed. The ARGUMENTs build a program with
taskwire. CMake cannot build these programs, because the SDK is installed only when the test runs.
"""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import pika

from harness import paths

SDK, COMPILER, *ARGUMENTS = sys.argv[1:]
LIBRARIES = ("trace", "exporter_ostream_span", "resources", "common")
PATIENCE_S = 60


class Example(unittest.TestCase):
    def build(self, source):
        """The SDK's headers come last, so that the system's OpenSSL is used."""
        program = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), source.stem)
        subprocess.run([COMPILER, "-std=c++23", "-Wall", "-Wextra", "-Wconversion", "-Wshadow", "-Werror",
                        "-Wno-subobject-linkage", source, *ARGUMENTS, "-idirafter", f"{SDK}/include",
                        f"-L{SDK}/lib", f"-Wl,-rpath,{SDK}/lib", *(f"-lopentelemetry_{name}" for name in LIBRARIES),
                        "-lssl", "-lcrypto", "-pthread", "-o", program], check=True)
        return program

    def test_spans(self):
        subprocess.run([self.build(pathlib.Path(__file__).with_name("spans_test.cpp"))], check=True,
                       timeout=PATIENCE_S)

    def test_the_relay_continues_the_trace_of_another_client(self):
        program = self.build(paths.LIB / "examples/opentelemetry_relay.cpp")
        channel = self.enterContext(pika.BlockingConnection(pika.URLParameters(os.environ["AMQP_URL"]))).channel()
        source, target = (f"traced-{name}-{os.getpid()}" for name in ("source", "target"))
        for queue in (source, target):
            channel.queue_declare(queue, durable=True)
            self.addCleanup(channel.queue_delete, queue)
        trace, sender = "0123456789abcdef" * 2, "fedcba9876543210"
        channel.basic_publish("", source, b"order",
                              pika.BasicProperties(headers={"traceparent": f"00-{trace}-{sender}-01"}))
        with subprocess.Popen([program, source, target], stdout=subprocess.PIPE, text=True) as relay:
            try:
                _, properties, body = next(channel.consume(target, auto_ack=True, inactivity_timeout=PATIENCE_S))
            finally:
                relay.terminate()
            output = relay.communicate(timeout=PATIENCE_S)[0]
        self.assertEqual((relay.returncode, body), (0, b"order"))
        spans = {name: (span, parent) for name, span, parent in re.findall(
            r"^  name +: (.+?)$.*?^  span_id +: (\w+).*?^  parent_span_id *: (\w+)", output, re.M | re.S)}
        handled, sent = spans[f"process {source}"], spans[f"send {target}"]
        self.assertEqual((handled[1], sent[1]), (sender, handled[0]))
        self.assertEqual(properties.headers["traceparent"], f"00-{trace}-{sent[0]}-01")


if __name__ == "__main__":
    installation = subprocess.run([paths.SOURCE / "tests/support/conda_package.sh", "libopentelemetry-cpp=1.27", SDK],
                                  check=False)
    if installation.returncode != 0:
        sys.exit(installation.returncode)
    unittest.main(argv=sys.argv[:1])
