"""The log of a broker from broker.sh has every line of a burst."""
import pathlib
import re
import subprocess
import time
import unittest
import uuid

from harness.paths import BROKER_DIR, BROKER_SH

PATIENCE_S = 60
# By default, Erlang's logger writes 500 lines a second, drops lines while 200 wait, and discards
# those that wait when they are 1,000. Each line has its own process, because a single one is slowed down.
LINE_COUNT = 3000


class Log(unittest.TestCase):
    def test_a_burst_arrives_whole(self):
        tag = uuid.uuid4().hex
        burst = f'[spawn(fun() -> logger:info("{tag} ~b.", [N]) end) || N <- lists:seq(1, {LINE_COUNT})], ok.'
        subprocess.run([BROKER_SH, "ctl", BROKER_DIR, "eval", burst], check=True, timeout=PATIENCE_S)
        log, deadline = pathlib.Path(BROKER_DIR, "node.log"), time.monotonic() + PATIENCE_S
        while len(numbers := re.findall(rf"{tag} (\d+)\.", log.read_text(errors="replace"))) < LINE_COUNT:
            self.assertLess(time.monotonic(), deadline, f"the log has {len(numbers)} of {LINE_COUNT} lines")
            time.sleep(0.05)
        self.assertEqual(list(range(1, LINE_COUNT + 1)), sorted(map(int, numbers)))


if __name__ == "__main__":
    unittest.main()
