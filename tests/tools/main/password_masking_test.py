#!/usr/bin/env python3
"""No message shows the password of a URL, wherever the URL was given."""
import os
import pathlib
import re
import socket
import subprocess
import tempfile
import unittest

from harness.paths import SOURCE, TASKWIRE
from harness.waiting import PATIENCE_S

# Options split their values at these characters, and messages quote or escape them.
PASSWORDS = ("Zq1Zq2", "Zq1,Zq2=Zq3:Zq4'Zq5\"Zq6")
OPERANDS = {"producer": ["--reconnect=no", "q", "body"], "worker": ["--reconnect=no", "q", "true"], "bench": [],
            "schedule": ["--reconnect=no", "@daily", "q"], "move": ["a", "b"], "cancel": ["q", "id"], "check": []}


def options_with_values():
    """Yields each subcommand with those of its options that no earlier subcommand has."""
    seen = {("--url", "URL"), ("--to-url", "URL")}
    for page in sorted((SOURCE / "tools/packaging/help").iterdir()):
        options = set(re.findall(r"^  (?:-\w, |    )?(--[a-z-]+) ([A-Z]\S*)", page.read_text(), re.MULTILINE))
        yield page.stem, sorted(name for name, _ in options - seen)
        seen |= options


class PasswordMasking(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        closed_port = self.enterContext(socket.socket())
        closed_port.bind(("127.0.0.1", 0))
        self.host = f"127.0.0.1:{closed_port.getsockname()[1]}"
        self.urls = [f"amqp://ann:{each}@{self.host}/" for each in PASSWORDS]

    def check(self, *arguments, **variables):
        done = subprocess.run([TASKWIRE, *arguments], input="", capture_output=True, text=True, cwd=self.folder,
                              env=os.environ | {"AMQP_URL": "amqp://" + self.host} | variables, timeout=PATIENCE_S)
        with self.subTest(arguments=arguments):
            self.assertNotIn("zq", done.stderr.lower())
        return done

    def test_as_the_value_of_any_option(self):
        for subcommand, options in options_with_values():
            for option in options:
                for url in self.urls:
                    self.check(subcommand, option, url, *OPERANDS.get(subcommand, ["q"]))

    def test_as_any_operand(self):
        for subcommand, _ in options_with_values():
            operands = OPERANDS.get(subcommand, ["q"])
            for position in range(len(operands) + 1):
                for word in (*self.urls, "--url:" + self.urls[1], "url=" + self.urls[0]):
                    self.check(subcommand, "-vv", *operands[:position], word, *operands[position:])

    def test_in_the_environment_and_in_files(self):
        for url in self.urls:
            self.check("worker", "q", TASKWIRE_TIMEOUT=url)
            (self.folder / "config").write_text(f"timeout = {url}\n")
            self.check("worker", "--config", "config", "q")
            (self.folder / "crontab").write_text(f"name @every {url} q\n")
            self.check("schedule", "--file", "crontab")

    def test_in_other_forms_and_in_the_json_log(self):
        for url in (f"https://ann:Zq1@Zq2@{self.host}", f"amqp://:Zq1/Zq2#Zq3@{self.host}", ",".join(self.urls),
                    f"amqps://{self.host}/?password=Zq1&heartbeat=5", f"amqp://ann:Zq1 Zq2@{self.host}"):
            self.assertIn(self.host, self.check("worker", "--log-format", "json", "q", "./" + url).stderr)

    def test_a_password_that_starts_like_a_port(self):
        for url in (f"amqp://ann:12/Zq1@{self.host}", f"amqp://ann:12/Zq1/@{self.host}"):
            for words in (["--timeout", url], ["--timeout=" + url], ["-j" + url], ["--retry", url]):
                self.check("worker", *words, "q", "true")
            self.check("worker", "q", TASKWIRE_TIMEOUT=url)
        self.check("status", "--within", f"https://ann:12/Zq1@{self.host}", "q")

    def test_in_the_verdict_of_check(self):
        self.assertIn("ann:***@", self.check("check", f"unix:{self.urls[0].replace('amqp:', '.')}",
                                             TASKWIRE_URL=self.urls[0]).stdout)

    def test_other_text_and_bodies_stay_unchanged(self):
        url = f"amqp://guest:guest@{self.host}"
        self.assertIn("'guest'", self.check("status", "--url", url, "--within", "guest", "q").stderr)
        self.assertIn(f"'amqp://guest:***@{self.host}'", self.check("status", "--within", url, "q").stderr)
        for text in (f"http://{self.host}/@ann", f"amqp://ann@{self.host}", "amqp://localhost:5672/a@b",
                     "unix:/run/worker@1", "mailto:bob@example.org", "img:1@sha256:abcd"):
            self.assertIn(text, self.check("status", "--within", text, "q").stderr)
        body = "see " + self.urls[0]
        self.assertEqual(self.check("producer", "--dry-run", "q", body).stdout, body + "\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
