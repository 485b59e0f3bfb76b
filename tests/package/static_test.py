"""The static program of the tarball, in roots of other systems and in those of the Containerfile."""
import json
import os
import pathlib
import shutil
import signal
import subprocess
import unittest

from harness.broker import shared_broker
from harness.paths import BUILD, SOURCE
from package_support import PackageCase, inside, run

BIN = "/usr/local/bin/"

OPENSSL_CONF = """\
openssl_conf = init
config_diagnostics = 1
[init]
providers = provider_list
engines = engine_list
ssl_conf = ssl
[provider_list]
default = active
legacy = active
[active]
activate = 1
[engine_list]
afalg = engine
[engine]
init = 0
[ssl]
system_default = tls
[tls]
CipherString = DEFAULT
"""


def put(root, path, source):
    target = root / path.lstrip("/")
    target.parent.mkdir(parents=True, exist_ok=True)
    if isinstance(source, str):
        target.write_text(source)
    else:
        shutil.copy(source, target)


class Static(PackageCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        run(SOURCE / "tools/packaging/tarball.sh", BUILD, "here", cls.folder)
        run("tar", "-xf", *cls.folder.glob("*.tar.gz"), "-C", cls.folder, "--strip-components=1")
        cls.authority = (BUILD / "certificates/ca.pem").read_text()
        cls.tls_url = shared_broker.do("tls-url").split("?")[0]

    def build_image(self, target):
        """Carries out the Containerfile as an engine would; returns the root and its settings."""
        stages = {}
        for line in (SOURCE / "tools/packaging/Containerfile").read_text().splitlines():
            verb, *words = line.split() or ["#"]
            if verb == "FROM" and target in stages:
                break
            if verb == "FROM":
                root, settings = self.new_root({"scratch": None, "debian:12-slim": "bookworm"}[words[0]]), {}
                stages[words[2]] = root
            elif verb == "COPY":
                is_staged = words[0].startswith("--from=")
                origin = stages[words.pop(0).split("=")[1]] if is_staged else self.folder / "bin"
                shutil.copytree(origin / words[0].lstrip("/"), root / words[1].lstrip("/"), symlinks=True,
                                dirs_exist_ok=True)
            elif verb != "#":
                self.assertIn(verb, ("USER", "STOPSIGNAL", "ENTRYPOINT"))
                settings[verb] = " ".join(words)
        return root, settings

    def work_and_drain(self, root, settings, *options):
        """Publishes over TLS; the worker is told to end while its command runs."""
        if not (root / "bin/sh").exists():
            put(root, "/bin/sh", pathlib.Path(shutil.which("busybox")))
        os.mkfifo(root / "gate", 0o644)
        enter = inside(root, settings["USER"])
        self.assertNotEqual(settings["USER"].split(":")[0], "0")
        run(*enter, BIN + "taskwire", "producer", *options, "--create", self.queue, "task")
        worker = self.enterContext(subprocess.Popen(
            [*enter, *json.loads(settings["ENTRYPOINT"]), *options, self.queue, "--shell",
             'read -r body; echo "$PPID"; read -r go </gate; echo "$body"'],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.addCleanup(worker.kill)
        self.assertEqual(worker.stdout.readline(), "1\n")
        os.kill(int(run("pgrep", "-P", str(worker.pid))), signal.Signals[settings["STOPSIGNAL"]])
        self.assertIn("waiting for 1 task", worker.stderr.readline())
        (root / "gate").write_text("\n")
        self.assertEqual((worker.communicate(timeout=60)[0], worker.returncode), ("task\n", 0))

    def test_the_tarball_is_whole(self):
        self.assertRegex(run("file", self.folder / "bin/taskwire"), "static-pie linked.*, stripped")
        self.assertEqual(os.listdir(self.folder / "bin"), ["taskwire"])
        self.assertTrue((self.folder / "share/man/man1/taskwire-worker.1").exists())
        self.assertTrue((self.folder / "lib/systemd/system/taskwire-worker@.service").exists())

    def test_an_image_without_authorities_names_the_option_for_them(self):
        for target in ("bare", "slim"):
            with self.subTest(target):
                root, settings = self.build_image(target)
                error = run(*inside(root), BIN + "taskwire", "producer", "-u", self.tls_url, "q", "task", expect=69)
                self.assertIn("no trusted certificates were found", error)
                self.assertIn("--cacert", error)
                put(root, "/ca.pem", self.authority)
                self.work_and_drain(root, settings, "-u", self.tls_url, "--cacert", "/ca.pem")

    def test_it_finds_the_names_and_authorities_of_other_systems(self):
        for system, bundle in (("Debian", "/etc/ssl/certs/ca-certificates.crt"), ("Alpine", "/etc/ssl/cert.pem"),
                               ("Fedora", "/etc/pki/tls/certs/ca-bundle.crt")):
            with self.subTest(system):
                root, settings = self.build_image("bare")
                put(root, bundle, self.authority)
                put(root, "/etc/hosts", "127.0.0.1 localhost\n")
                if system == "Fedora":  # a module that a static program cannot load
                    put(root, "/etc/nsswitch.conf", "hosts: resolve\n")
                self.work_and_drain(root, settings, "-u", self.tls_url.replace("127.0.0.1", "localhost"))

    def test_openssl_cnf_loads_no_shared_object_but_its_tls_settings_apply(self):
        conf = self.folder / "openssl.cnf"
        conf.write_text(OPENSSL_CONF)
        how = {"env": {**os.environ, "OPENSSL_CONF": conf, "AMQP_URL": shared_broker.do("tls-url").strip()}}
        produce = [self.folder / "bin/taskwire", "producer", "--create", self.queue, "task"]
        run(*produce, **how)
        maps = run(self.folder / "bin/taskwire", "worker", "--once", self.queue, "--shell", "cat /proc/$PPID/maps",
                   **how)
        self.assertIn("bin/taskwire", maps)
        self.assertNotRegex(maps, r"\.so\b")
        conf.write_text(OPENSSL_CONF + "MaxProtocol = TLSv1.1\n")
        self.assertIn("TLS", run(*produce, expect=69, **how))

    def test_the_openssl_modules_of_another_system_do_not_crash_it(self):
        root = self.new_root("trixie")
        put(root, BIN + "taskwire", self.folder / "bin/taskwire")
        put(root, "/openssl.cnf", OPENSSL_CONF)
        run(*inside(root), BIN + "taskwire", "producer", "--create", "--id", "sha256", self.queue, "task",
            env={**os.environ, "OPENSSL_CONF": "/openssl.cnf"})

    def test_authorities_that_the_user_has_chosen_are_the_only_ones(self):
        root, _ = self.build_image("bare")
        put(root, "/etc/ssl/cert.pem", self.authority)
        put(root, "/chosen.pem", BUILD / "certificates/other-ca.pem")
        run(*inside(root), BIN + "taskwire", "producer", "-u", self.tls_url, "q", "task", expect=69,
            env={**os.environ, "SSL_CERT_FILE": "/chosen.pem"})


if __name__ == "__main__":
    unittest.main(verbosity=2)
