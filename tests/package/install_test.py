"""cmake --install: its components, a tree that is moved, another compiler, and the way back."""
import os
import re
import shutil
import subprocess
import unittest

from harness.broker import shared_broker
from harness.paths import BUILD, SOURCE
from package_support import PackageCase, run

CLANG = SOURCE / "tests/support/clang++.sh"


class Install(PackageCase):
    def install(self, component):
        prefix = self.folder / component
        run("cmake", "--install", BUILD, "--prefix", prefix, "--component", component)
        return prefix

    def test_the_tools_are_installed_and_taken_back(self):
        prefix = self.install("tools")
        self.assertEqual(sorted(os.listdir(prefix)), ["bin", "lib", "share"])
        self.assertTrue(os.access(prefix / "lib/systemd/system-generators/taskwire-generator", os.X_OK))
        self.assertNotRegex(run("ldd", prefix / "bin/taskwire"), "libhttp_parser|libstdc|libgcc")
        self.assertRegex(run("man", "-M", prefix / "share/man", "-aw", "taskwire"), r"taskwire\.1\n.*taskwire\.7")
        self.assertEqual(os.listdir(prefix / "bin"), ["taskwire"])
        shutil.move(BUILD / "install_manifest_tools.txt", self.folder)  # no other is to be removed
        run("cmake", "-P", SOURCE / "lib/cmake/TaskwireUninstall.cmake", cwd=self.folder)
        self.assertEqual([each for each in prefix.rglob("*") if each.is_file() or each.is_symlink()], [])

    def test_clang_calls_every_operation_of_archives_that_were_moved(self):
        moved = self.install("dev").rename(self.folder / "moved")
        for page in ("README.md", "docs/blocking.md", "examples/overview.cpp"):
            self.assertTrue((moved / "share/doc/libtaskwire-dev" / page).is_file(), page)
        flags = run("pkg-config", "--cflags", "--libs", next(moved.rglob("taskwire.pc"))).split()
        run(CLANG, "-std=c++23", "-DDOCTEST_CONFIG_IMPLEMENT_WITH_MAIN",
            SOURCE / "tests/lib/broker/completion_tokens_test.cpp", *flags, "-o", self.folder / "client")
        self.assertIn("Status: SUCCESS", run(self.folder / "client"))

    def test_pkg_config_links_the_test_broker(self):
        package = next(self.install("dev").rglob("taskwire-testing.pc"))
        flags = run("env", f"PKG_CONFIG_PATH={package.parent}", "pkg-config", "--cflags", "--libs", package.stem)
        program = self.folder / "unit_test"
        run(CLANG, "-std=c++23", SOURCE / "tests/package/consumer/unit_test.cpp", *flags.split(), "-o", program)
        run(program)

    def test_the_readmes_program_builds_and_runs(self):
        readme = (SOURCE / "README.md").read_text()
        name, code = re.search(r"```cpp\n// (\S+)\n(.*?)```", readme, re.S).groups()
        self.assertIn('"amqp://localhost"', code)
        (self.folder / name).write_text(code.replace("amqp://localhost", shared_broker.url))
        (self.folder / "CMakeLists.txt").write_text(re.search(r"```cmake\n(.*?)```", readme, re.S)[1])
        run("cmake", "-GNinja", "-B", "build", f"-DCMAKE_PREFIX_PATH={self.install('dev')}", cwd=self.folder)
        run("ninja", "-C", self.folder / "build")
        with subprocess.Popen(["timeout", "60", self.folder / "build/app"], stdout=subprocess.PIPE, text=True) as app:
            lines = [app.stdout.readline(), app.stdout.readline()]
            app.terminate()
        self.assertEqual(lines, ["confirmed\n", "hello\n"])

    def test_a_plain_build_is_optimised_and_needs_nothing_of_developers(self):
        absent = [f"-DCMAKE_DISABLE_FIND_PACKAGE_{each}=ON" for each in ("Python3", "pugixml", "doctest")]
        for name, how in (("plain", "-GNinja"), ("preset", "--preset=release")):
            self.assertIn("CMAKE_BUILD_TYPE:STRING=Release",
                          run("cmake", "-S", SOURCE, "-B", self.folder / name, how, "-L", *absent))


if __name__ == "__main__":
    unittest.main(verbosity=2)
