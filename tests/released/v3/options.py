"""The subcommands and options that main 96ad1a8 added to those of v2, by the checks of v1."""
import os
import socket
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from v1 import options as v1  # noqa: E402

TASKWIRE = os.path.join(os.path.dirname(v1.WORKER), "taskwire")
PRODUCER, WORKER = [TASKWIRE, "producer"], [TASKWIRE, "worker"]
CLOSED_PORT = socket.socket()  # it does not listen, so connections are refused
CLOSED_PORT.bind(("127.0.0.1", 0))
v1.NO_BROKER = f"amqps://127.0.0.1:{CLOSED_PORT.getsockname()[1]}/"

URL = (v1.NO_BROKER, "x://")
SHARED = v1.CONNECTION | v1.OUTPUT | {"url": URL, "url-file": ("URL_FILE", "/missing")}
WITHIN = {"within": ("2s", "x")}
COUNTING = WITHIN | {"retry": ("1s,1m", "x"), "failed-queue": ("f", "")}
v1.TOOLS = {
    "producer": (PRODUCER, ["q"], {"csv": None, "records": None, "wait": None}),
    "producer --csv": ([*PRODUCER, "--csv"], ["q"], {
        "separator": ("tab", "xx"), "header-line": ("2", "x"), "no-header": None, "columns": ("a,b", "a,a"),
        "ragged": None, "encoding": ("windows-1252", "x")}),
    "producer --wait": ([*PRODUCER, "--wait"], ["q", "body"], {"keep-order": None, "wait-timeout": ("1m", "x")}),
    "worker": (WORKER, ["q", "true"], {
        "require-command": None, "fields": None, "reply": None, "then": ("next", ""), "stay-open": None,
        "no-roll-call": None}),
    "worker --then": ([*WORKER, "--then", "next"], ["q", "true"], {
        "then-format": ("jsonl", "x"), "max-output": ("1M", "x")}),
    "worker --stay-open": ([*WORKER, "--stay-open"], ["q", "true"], {
        "start-timeout": ("1m", "x"), "child-max-tasks": ("5", "x"), "child-max-memory": ("500M", "x"),
        "prefetch": ("64", "x"), "jsonl": None, "null": None}),
    "worker, no QUEUE": ([*WORKER, "--shell", "true"], [], {"instance": ("q", ""), "queue": ("a:4,b", "")}),
    "status": ([TASKWIRE, "status"], ["a", "b"], SHARED | COUNTING | {"json": None}),
    "top": ([TASKWIRE, "top"], ["a", "b"], COUNTING | {"interval": ("5s", "x"), "count": ("1", "x")}),
    "peek": ([TASKWIRE, "peek"], ["q"], {"limit": ("5", "x"), "json": None}),
    "move": ([TASKWIRE, "move"], ["a", "b"], {
        "limit": ("5", "x"), "to-url": URL, "to-url-file": ("URL_FILE", "/missing")}),
    "purge": ([TASKWIRE, "purge", "-y"], ["q"], COUNTING | {"waiting": None, "failed": None, "all": None}),
    "purge, not confirmed": ([TASKWIRE, "purge"], ["q"], {"yes": None}),
    "pause": ([TASKWIRE, "pause"], ["a", "b"], WITHIN),
    "resume": ([TASKWIRE, "resume"], ["a", "b"], WITHIN),
    "failed": ([TASKWIRE, "failed", "q"], [], {"retry": ("1s,1m", "x")}),
    "topology": ([TASKWIRE, "topology"], ["a", "b"], {"priorities": None}),
    "bench": ([TASKWIRE, "bench"], ["publish"], {}),
}
v1.SHORT = {
    "producer --csv": [["--encoding", each] for each in ("utf-8", "utf-16")],
    "producer --wait": [["-k"]],
    "worker --then": [["--then-format", each] for each in ("lines", "null", "whole")],
    "worker --stay-open": [["-0", "--start-timeout", "0"]],
    "top": [["-d", "5s", "-n", "1"]],
    "peek": [["-n", "5"]],
    "move": [["-n", "5"]],
    "bench": [[]],
}


class Options(v1.Options):
    def value(self, text):
        if text != "URL_FILE":
            return super().value(text)
        path = os.path.join(self.folder, "url")
        with open(path, "w", encoding="utf-8") as file:
            file.write(v1.NO_BROKER + "\n")
        return path

    def test_the_options_that_status_shares_with_other_subcommands(self):
        """All in a few runs, to save time."""
        together = [word for name, values in SHARED.items() if name not in ("url", "verbose") for word in (
            ["--" + name] if values is None else ["--" + name, self.value(values[0])])]
        for tool in ("status", "top", "peek", "move", "purge", "pause", "resume"):
            program, operands, _ = v1.TOOLS[tool]
            for options in (together, ["--url", v1.NO_BROKER, "--verbose"], ["-u", v1.NO_BROKER, "-q"], ["-v"]):
                with self.subTest(tool=tool, options=options):
                    self.check_taken(program, options, operands)

    def test_in_the_section_of_the_worker(self):
        """Subcommands skip the options that they do not know there, so only a wrong value shows that
        one is read."""
        def check(program, operands, name, values):
            wrong = "x" if values is None else values[1]
            if wrong and program[1] not in ("producer", "worker"):
                status, said = v1.run(program, self.config(f'[worker]\n{name} = "{wrong}"'), operands)
                self.assertNotEqual(v1.UNAVAILABLE, status, "a wrong value was taken: " + said)
        self.check_all(check)

    def test_a_dry_run_needs_no_broker(self):
        self.assertEqual(0, v1.run(PRODUCER, ["--dry-run"], [])[0])
        self.assertEqual(0, v1.run(PRODUCER, self.config("dry-run = true"), ["q"])[0])
        self.assertEqual(0, v1.run(PRODUCER, [], ["q"], TASKWIRE_DRY_RUN="true")[0])

    def test_a_wrong_use_is_64(self):
        for program, operands, _ in v1.TOOLS.values():
            self.assertEqual(v1.USAGE, v1.run(program, ["--no-such-option"], operands)[0])
        self.assertEqual(v1.USAGE, v1.run(WORKER, ["--require-command"], ["q"])[0])

    def test_a_missing_command_is_78(self):
        self.assertEqual(78, v1.run(WORKER, [], ["q", os.path.join(self.folder, "none")])[0])

    def test_check_exits_with_1_if_nobody_answers(self):
        self.assertEqual(1, v1.run([TASKWIRE, "check"], ["--within", "1s"], [os.path.join(self.folder, "none")])[0])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=1)
