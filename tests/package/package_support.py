"""What the tests of the packages share."""
import os
import pathlib
import subprocess
import tempfile
import unittest
import uuid

from harness.broker import shared_broker
from harness.paths import BUILD


def run(*command, expect=0, **options):
    """Returns what it has printed."""
    done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=600, check=False, **options)
    if done.returncode != expect:
        raise AssertionError(f"{command} ended with {done.returncode}:\n{done.stdout[-4000:]}")
    return done.stdout


def inside(root, user="0:0"):
    """What stands before a command that runs in a root, as PID 1. Nothing is mounted there."""
    return ["unshare", "--pid", "--kill-child", "chroot", f"--userspec={user}", root]


class PackageCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(dir=BUILD)))
        os.environ.update(AMQP_URL=shared_broker.url, LC_ALL="C.UTF-8", DEBIAN_FRONTEND="noninteractive",
                          TASKWIRE_QUEUE_TYPE="classic")
        for name in ("SSL_CERT_FILE", "SSL_CERT_DIR"):
            os.environ.pop(name, None)

    def setUp(self):
        self.queue = "packaged-" + uuid.uuid4().hex

    def new_root(self, suite=None):
        """An empty one, or a bare Debian."""
        if not (BUILD / "debian" / (suite or "bookworm") / "made").exists():
            self.skipTest("no root can be made here")
        root = self.folder / uuid.uuid4().hex
        if suite:
            run("cp", "-a", BUILD / "debian" / suite, root)
        root.mkdir(exist_ok=True)
        return root
