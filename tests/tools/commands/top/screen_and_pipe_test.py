"""taskwire top, into a pipe and on a terminal."""
import collections
import re
import shlex
import subprocess

import worker_support
from admin_support import AdminCase
from terminal import needs_terminal
from worker_support import OwnBrokerCase, until


class Pipe(AdminCase):
    rungs_ms = (3_600_000,)

    def test_top_asks_once_for_what_is_missing(self):
        self.declare()
        self.taskwire("top", "-n", "7", "-d", "100ms", self.queue)
        errors = re.findall(rf"no \w+ '({self.queue}\S*)'", self.broker_log())
        self.assertEqual(set(collections.Counter(errors).values()), {1})

    def test_top_notices_a_first_worker_and_what_it_creates(self):
        def until_printed(text):
            self.assertTrue(any(text in line for line in top.stdout), text)

        self.given(b"1", b"65")
        top = subprocess.Popen(self.program("top", "-d", "100ms", self.queue), stdout=subprocess.PIPE, text=True)
        self.addCleanup(self.end, top)
        until_printed("waiting 0+, failed 0, workers 0")
        self.start("--retry", "1h", self.queue, "--shell", "exit $(cat)")
        until_printed("waiting 1, failed 1, workers 1")
        self.taskwire("pause", self.queue)
        self.addCleanup(self.channel.exchange_delete, self.queue + ".paused")
        until_printed("paused")

    def test_top_prints_plain_lines_into_a_pipe(self):
        self.produce("a", "b")
        lines = self.taskwire("top", "-n", "2", "-d", "50ms", self.queue)[0].splitlines()
        self.assertEqual(len(lines), 2)
        self.assertRegex(lines[1], rf"^[\d:]+ {self.queue}: active; ready 2, running 0, .* out 0")


@needs_terminal
class Top(AdminCase, OwnBrokerCase):
    def tmux(self, *arguments):
        return subprocess.check_output(["tmux", "-u", "-f", "/dev/null", "-S", f"{self.folder.name}/tmux", *arguments],
                                       text=True, encoding="utf-8")

    def until_shown(self, pattern):
        until(lambda: re.search(pattern, self.tmux("capture-pane", "-p")), f"'{pattern}' on the screen")

    def until_restored(self):
        until(lambda: self.tmux("display", "-p", "#{alternate_on} #{cursor_flag}") == "0 1\n", "the normal screen")
        self.tmux("send-keys", "clear; stty -a | grep -o ' icanon .* echo '", "Enter")
        self.until_shown(r"(?m)^ icanon .* echo")

    def test_it_adapts_survives_a_restart_and_restores_the_terminal(self):
        gate = self.gate()
        self.produce("a", "b", "c")
        self.start(self.queue, "--shell", gate.shell())
        self.tmux("new-session", "-d", "-x", "80", "-y", "24", "sh -i")
        self.addCleanup(self.tmux, "kill-server")
        command = shlex.join(self.program("top", "-d", "200ms", self.queue))
        self.tmux("send-keys", command, "Enter")
        self.until_shown(rf"(?s){self.queue} +2 +1 .*█.*RUNNING TASK")
        self.assertIn("\x1b[36m", self.tmux("capture-pane", "-p", "-e"))
        self.tmux("resize-window", "-x", "200", "-y", "50")
        self.until_shown(r"(?m)^.{101}\S+: finished")
        self.tmux("send-keys", "C-z")
        self.until_restored()
        self.tmux("send-keys", "fg", "Enter")
        self.until_shown("RUNNING TASK")
        self.node.do("stop")
        self.until_shown("trying again")
        self.node.do("resume")
        self.until_shown(r"(?s)active.*RUNNING TASK")
        self.tmux("send-keys", "q")
        self.until_restored()
        self.tmux("send-keys", "NO_COLOR=1 " + command, "Enter")
        self.until_shown("RUNNING TASK")
        self.assertNotIn("\x1b", self.tmux("capture-pane", "-p", "-e"))
        self.tmux("send-keys", "C-c")
        self.until_restored()
        self.tmux("send-keys", "ulimit -c 0; " + command, "Enter")
        self.until_shown("RUNNING TASK")
        self.tmux("send-keys", "C-\\")
        self.until_restored()
        gate.let_go(5)


if __name__ == "__main__":
    worker_support.main()
