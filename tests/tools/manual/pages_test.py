"""Manual pages and completions, judged by man and by the shells themselves."""
import os
import pathlib
import pty
import re
import select
import subprocess
import tempfile
import unittest

from harness.paths import MANUAL_GENERATOR, TOOLS

SHARE = TOOLS / "packaging/share"
COMPLETED = {  # what is typed, and its last word after a tab
    "taskwire wor": "worker",
    "taskwire worker --exit-when-e": "--exit-when-empty",
    "taskwire worker mails unu": "unusual.conf",
    "taskwire worker --on-lost ki": "kill",
    "taskwire worker --config unu": "unusual.conf",
    "taskwire failed mails ret": "retry",
    "taskwire failed mails --ol": "--older",
    "taskwire topology --print j": "json",
    "taskwire producer --id sh": "sha256",
    "taskwire producer -f unu": "unusual.conf",
    "taskwire producer unu": "unu",  # a queue is no file
    "taskwire bench rou": "roundtrip",
}


class Pages(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.env = {**os.environ, "HOME": str(self.folder), "TERM": "vt100", "LC_ALL": "C.UTF-8", "MANWIDTH": "100"}

    def test_what_is_committed_is_what_the_tables_say(self):
        subprocess.run([TOOLS / "packaging/generator/write.sh", MANUAL_GENERATOR, self.folder], check=True)
        written = [each.relative_to(self.folder) for each in self.folder.rglob("*") if each.is_file()]
        self.assertEqual(len(written), 40)
        stale = [str(each) for each in written if (TOOLS / each).read_text() != (self.folder / each).read_text()]
        self.assertFalse(stale, "build the target `manual`")

    def test_man_shows_each_page_without_a_warning(self):
        for page in SHARE.glob("man/*/*"):
            with self.subTest(page.name):
                shown = subprocess.run(["man", "--warnings", page], env=self.env, capture_output=True, text=True)
                self.assertEqual(shown.stderr, "")
                self.assertIn("SEE ALSO", shown.stdout)

    def test_links_lead_somewhere(self):
        for page in (TOOLS.parent / "README.md", *TOOLS.rglob("*.md"), *TOOLS.parent.glob("lib/**/*.md")):
            for path, anchor in re.findall(r"(?<=[^[&])\]\(([\w./-]*)#?([\w-]*)\)", page.read_text()):
                with self.subTest(f"{page}: {path}#{anchor}"):
                    target = page.parent / path if path else page
                    self.assertTrue(target.exists())
                    if anchor:
                        headings = re.findall(r"^#+ (.*)", target.read_text().lower(), re.M)
                        self.assertIn(anchor, [re.sub(r"[^\w -]", "", each).replace(" ", "-") for each in headings])

    def type_into(self, shell, preparation):
        """Types each line with a tab on a terminal, then has the shell print it."""
        (self.folder / "unusual.conf").touch()
        ours, its = pty.openpty()
        process = self.enterContext(subprocess.Popen(["setsid", "--ctty", *shell], stdin=its, stdout=its, stderr=its,
                                                     cwd=self.folder, env=self.env))
        self.addCleanup(process.kill)
        for each in (ours, its):
            self.addCleanup(os.close, each)

        def enter(keys):
            os.write(ours, keys.encode() + b"\n")
            shown = ""
            while "ready>" not in shown.rpartition("]]")[2] or "]]" not in shown:
                self.assertTrue(select.select([ours], [], [], 60)[0], shown)
                shown += os.read(ours, 4096).decode(errors="replace")
            return re.findall(r"\[\[(.*?)\]\]", shown)[-1]

        enter(preparation + "; PS1=ready'>'; show() { printf '[''[%s]'']' \"$@\"; }; show")
        self.assertEqual({line: enter(line + "\t\x01show ") for line in COMPLETED}, COMPLETED)

    def test_bash_completes(self):
        self.type_into(["bash", "--norc"], f"for each in '{SHARE}'/bash-completion/*/*; do . \"$each\"; done")

    def test_zsh_completes(self):
        self.type_into(["zsh", "-f"],
                       f"bindkey -e; fpath+=('{SHARE}/zsh/site-functions'); autoload compinit; compinit -u")

    def test_fish_completes(self):
        (self.folder / "unusual.conf").touch()
        script = "for each in $argv[2..]; source $each; end; complete -C $argv[1]"
        for line, word in COMPLETED.items():
            offered = subprocess.check_output(["fish", "--no-config", "-c", script, line, *SHARE.glob("fish/*/*")],
                                              cwd=self.folder, env=self.env, text=True)
            self.assertEqual((offered.split() or line.split()[-1:])[0], word, line)


if __name__ == "__main__":
    unittest.main(verbosity=2)
