"""The Debian packages: lintian judges them, and bare systems install, use and remove them."""
import re
import shutil
import time
import unittest

from harness.paths import BUILD, SOURCE
from package_support import PackageCase, inside, run


class Debian(PackageCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        run("cpack", "--config", BUILD / "CPackConfig.cmake", "-B", cls.folder)
        cls.packages = sorted(cls.folder.glob("*.deb"))

    def test_lintian_finds_no_error(self):
        self.assertEqual([each.name.split("_")[0] for each in self.packages], ["libtaskwire-dev", "taskwire"])
        print(run("lintian", "--allow-root", "--fail-on", "error", *self.packages))

    def test_a_program_built_from_the_packages_gets_a_result(self):
        unpacked = self.folder / "unpacked"
        for each in self.packages:
            run("dpkg-deb", "--extract", each, unpacked)
        project = shutil.copytree(SOURCE / "tests/package/consumer", self.folder / "project")
        example = shutil.copy(SOURCE / "lib/examples/submit_tasks.cpp", project)
        run("cmake", "-G", "Ninja", "-S", project, "-B", project / "build", f"-DCMAKE_PREFIX_PATH={unpacked}/usr",
            f"-DEXAMPLE={example}")
        run("cmake", "--build", project / "build", "--target", "example", "unit_test")
        run(project / "build/unit_test")
        run(SOURCE / "tests/package/example.sh", project / "build/example", unpacked / "usr/bin/taskwire")

    def test_workers_are_restarted_on_upgrade_and_stopped_on_removal(self):
        root = self.new_root("bookworm")
        shutil.copy(self.packages[-1], root / "tmp/taskwire.deb")
        # No systemd can run in here, so a stand-in records what it is asked to do.
        (root / "run/systemd/system").mkdir(parents=True)
        (root / "usr/bin/systemctl").write_text('#!/bin/sh\necho "systemctl: $*"\n')
        (root / "usr/bin/systemctl").chmod(0o755)

        def calls(*arguments):
            return re.findall("^systemctl: (.*)", run(*inside(root), "dpkg", "--force-depends", *arguments), re.M)

        reload, workers = "--system daemon-reload", "taskwire-worker@*.service taskwire-schedule.service"
        self.assertEqual(calls("-i", "/tmp/taskwire.deb"), [reload])
        self.assertEqual(calls("-i", "/tmp/taskwire.deb"), [reload])  # policy-rc.d forbids the restart
        (root / "usr/sbin/policy-rc.d").unlink()
        self.assertEqual(calls("-i", "/tmp/taskwire.deb"), [reload, f"try-restart {workers}"])
        self.assertEqual(calls("-r", "taskwire"), [f"stop {workers}", reload])

    def live_through(self, suite):
        root = self.new_root(suite)
        for each in self.packages:
            shutil.copy(each, root / "tmp")

        def shell(line):
            return run(*inside(root), "sh", "-c", f"cd /tmp && {line}")

        begun = time.monotonic()
        shell("apt-get -y install ./taskwire_*.deb")
        shell(f"taskwire producer --create {self.queue} world")
        self.assertEqual(shell(f"taskwire worker -q --once {self.queue} echo hello {{}}"), "hello world\n")
        print(f"{suite}: three commands, {time.monotonic() - begun:.1f} s")
        shell("apt-get -y install ./libtaskwire-dev_*.deb")
        shell("apt-get -y remove taskwire libtaskwire-dev")
        self.assertEqual(shell("find /usr /etc -name '*taskwire*'"), "")

    def test_on_debian_12(self):
        self.live_through("bookworm")

    def test_on_debian_13(self):
        self.live_through("trixie")


if __name__ == "__main__":
    unittest.main(verbosity=2)
