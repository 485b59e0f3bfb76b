"""The subcommand and options that main eb07a5e added to those of v4, by the checks of v1."""
import os
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from v1 import options as v1  # noqa: E402
from v3 import options as v3  # noqa: E402


def command(*words):
    return [v3.TASKWIRE, *words]


API = {"api-url": (f"https://127.0.0.1:{v3.CLOSED_PORT.getsockname()[1]}", "x://")}
# Only the command line sets these, and the other options in v1.SHORT that are not in v1.TOOLS.
SELECTIONS = [["--id", "a", "--id", "b"], ["--id-file", "-"], ["--header", "a=b", "-H", "c=d"],
              ["--reply-to", "a", "--reply-to", "b"], ["--match", "^a*b$"]]
v1.TOOLS = {
    "producer --wait": ([*v3.PRODUCER, "--wait"], ["q", "body"], API | {"wait-grace": ("1m", "x")}),
    "worker": (v3.WORKER, ["q", "true"], {
        "poll": None, "ordinary-queues": None, "share-stderr": None, "no-cancel": None, "pause-check": ("10s", "x")}),
    "worker --reply": ([*v3.WORKER, "--reply"], ["q", "true"], {"reply-timeout": ("1m", "x")}),
    "worker with a rate": ([*v3.WORKER, "--shared-rate", "1000/h"], ["q", "true"], {"shared-burst": ("100", "x")}),
    "cancel": (command("cancel"), ["q", "a", "b"], API | v3.COUNTING | {"copy": None}),
    "cancel, no ID": (command("cancel", "-y"), ["q"], {}),
    "peek": (command("peek"), ["q"], {"quick": None}),
    "move": (command("move"), ["a", "b"], API),
    "move, no TO": (command("move"), ["q"], {}),
    "failed": (command("failed", "q"), ["ls"], {}),
    "schedule": (command("schedule"), ["@daily", "q"], {"ttl": ("10m", "x"), "status": None}),
    "schedule --status": (command("schedule", "--status"), ["@daily", "q"], {"json": None, "grace": ("5m", "x")}),
    "status": (command("status"), ["q"], API),
    "status, no QUEUE": (command("status"), [], {}),
    "top": (command("top"), ["q"], API),
    "top, no QUEUE": (command("top"), [], {}),
    "wait": (command("wait"), ["q"], API),
    "purge": (command("purge", "-y"), ["q"], API),
    "delete": (command("delete", "-y"), ["q"], API),
    "topology": (command("topology", "--shared-rate", "1000/h"), ["q"], API | {"shared-burst": ("100", "x")}),
}
v1.SHORT = {
    "worker": [["--pause-check", "never"]],
    "cancel": [["--dry-run"], ["--yes"]],
    "move, no TO": [["--retries"]],
    "schedule": [["--name", "nightly"]],
    **dict.fromkeys(("cancel, no ID", "peek", "move", "failed"), SELECTIONS),
    **dict.fromkeys(("status, no QUEUE", "top, no QUEUE"), [["--api-url", API["api-url"][0]]]),
}


class Options(v1.Options):
    def test_the_options_that_all_subcommands_share(self):
        """All in a few runs, to save time."""
        together = [word for name, values in v3.SHARED.items() if name not in ("url", "url-file", "verbose")
                    for word in (["--" + name] if values is None else ["--" + name, self.value(values[0])])]
        url_file = self.config(v1.NO_BROKER)[1]
        for options in ([*together, "--url-file", url_file], ["--url", v1.NO_BROKER, "--verbose"],
                        ["-u", v1.NO_BROKER, "-q"], ["-v"]):
            with self.subTest(options=options):
                self.check_taken(command("cancel"), options, ["q", "a"])

    def test_cancel_reads_the_section_of_the_worker(self):
        """Only a wrong value shows that a setting is read."""
        self.assertEqual(v1.USAGE, v1.run(command("cancel"), self.config('[worker]\nretry = "x"'), ["q", "a"])[0])

    def test_settings_of_other_tools_neither_select_nor_confirm(self):
        self.check_taken(command("peek"), [], ["q"], TASKWIRE_HEADER="x")
        self.assertEqual(v1.USAGE, v1.run(command("cancel", "-y"), [], ["q"], TASKWIRE_ID="sha256")[0])
        self.assertEqual(v1.USAGE, v1.run(command("cancel"), ["--match", "*"], ["q"], TASKWIRE_YES="true")[0])

    def test_a_wrong_use_is_64(self):
        for words in (["cancel", "q"], ["cancel", "--match", "*", "q"], ["peek", "-H", "a", "q"], ["status"]):
            with self.subTest(words):
                self.assertEqual(v1.USAGE, v1.run(command(*words), [], [])[0])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=1)
