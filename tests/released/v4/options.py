"""The subcommands and options that main 53e62da added to those of v3, by the checks of v1."""
import os
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from v1 import options as v1  # noqa: E402
from v3 import options as v3  # noqa: E402

SCHEDULE, WAIT, DELETE, TOPOLOGY = ([v3.TASKWIRE, each] for each in ("schedule", "wait", "delete", "topology"))
LIMITS = {"shared-jobs": ("1000", "x"), "shared-rate": ("1/d", "x")}
v1.TOOLS = {
    "producer": (v3.PRODUCER, ["q"], {"records-at": (".pages[0].rows", "[")}),
    "producer --csv": ([*v3.PRODUCER, "--csv"], ["q"], {"quoting": ("off", "x")}),
    "worker": (v3.WORKER, ["q", "true"], LIMITS),
    "worker with a limit": ([*v3.WORKER, "--shared-rate", "1000/s"], ["q", "true"], {"shared-limit": ("api", "")}),
    "schedule": (SCHEDULE, ["@daily", "q", "body"], v1.RECONNECT | v1.QUEUE | {
        "tz": ("UTC", "x"), "catch-up": ("all", "x"), "log-format": ("json", "x"), "health": ("NEW", "")}),
    "schedule, no WHEN": (SCHEDULE, [], {"file": ("CRONTAB", "/missing")}),
    "wait": (WAIT, ["a", "b"], v3.COUNTING),
    "delete": ([*DELETE, "-y"], ["q"], v3.COUNTING | {"schedules": None}),
    "delete, not confirmed": (DELETE, ["q"], {"yes": None}),
    "peek": ([v3.TASKWIRE, "peek"], ["q"], {"copy": None}),
    "move": ([v3.TASKWIRE, "move"], ["a", "b"], v3.WITHIN | {
        "unchecked": None, "cautious": None, "retry": ("1s,1m", "x")}),
    "move --create": ([v3.TASKWIRE, "move", "--create"], ["a", "b"], {"queue-type": ("classic", "x")}),
    "purge": ([v3.TASKWIRE, "purge", "-y"], ["q"], {"ready": None}),
    "topology": (TOPOLOGY, ["q"], LIMITS | {"schedule": None}),
    "topology with a limit": ([*TOPOLOGY, "--shared-jobs", "1"], ["q"], {"shared-limit": ("api", "")}),
}
v1.SHORT = {
    "producer --csv": [["--quoting", each] for each in ("auto", "on")],
    "schedule": [["--catch-up", "last", "--log-format", "text"], ["--catch-up", "none"]],
    "schedule, no WHEN": [["-f", os.devnull]],
    "wait": [["--timeout", "1h"]],  # only the command line sets it
}


class Options(v1.Options):
    def value(self, text):
        lines = {"URL_FILE": v1.NO_BROKER, "CRONTAB": "@daily q body"}
        if text not in lines:
            return super().value(text)
        path = os.path.join(self.folder, text)
        with open(path, "w", encoding="utf-8") as file:
            file.write(lines[text] + "\n")
        return path

    def test_the_options_that_all_subcommands_share(self):
        """All in a few runs, to save time."""
        together = [word for name, values in v3.SHARED.items() if name not in ("url", "verbose") for word in (
            ["--" + name] if values is None else ["--" + name, self.value(values[0])])]
        for tool in ("schedule", "wait", "delete"):
            program, operands, _ = v1.TOOLS[tool]
            for options in (together, ["--url", v1.NO_BROKER, "--verbose"], ["-u", v1.NO_BROKER, "-q"], ["-v"]):
                with self.subTest(tool=tool, options=options):
                    self.check_taken(program, options, operands)

    def test_the_section_that_each_subcommand_reads(self):
        """Only a wrong value shows that a setting is read."""
        for tool, section, name in (("schedule", "schedule", "catch-up"), ("wait", "worker", "retry"),
                                    ("delete", "worker", "retry")):
            program, operands, _ = v1.TOOLS[tool]
            with self.subTest(tool):
                self.assertEqual(v1.USAGE, v1.run(program, self.config(f'[{section}]\n{name} = "x"'), operands)[0])

    def test_wait_ignores_the_timeout_of_the_worker(self):
        self.check_taken(WAIT, self.config('[worker]\ntimeout = "x"'), ["q"], TASKWIRE_TIMEOUT="x")

    def test_a_wrong_use_is_64(self):
        for program, operands in ((SCHEDULE, ["60 * * * *", "q"]), (WAIT, []), (DELETE, ["q"])):
            with self.subTest(program[1]):
                self.assertEqual(v1.USAGE, v1.run(program, [], operands)[0])

    def test_a_missing_schedule_file_is_66(self):
        self.assertEqual(66, v1.run(SCHEDULE, ["--file", os.path.join(self.folder, "none")], [])[0])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=1)
