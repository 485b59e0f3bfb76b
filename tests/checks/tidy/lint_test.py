"""lint.py reports the findings of new code, wherever it is, and none of exempt files."""
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from harness.paths import SOURCE

PROJECT = """cmake_minimum_required(VERSION 4.4)
project(sample CXX)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_UNITY_BUILD ON)
file(GLOB sources CONFIGURE_DEPENDS lib/*.cpp)
add_library(sample ${sources})
target_include_directories(sample PRIVATE lib/.)
add_library(sample_test tests/sample_test.cpp)
"""


def function(name, null="nullptr"):
    return f"inline const int* {name}() {{ return {null}; }}\n"


class Lint(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(SOURCE / ".clang-tidy", self.root)
        self.git("init")
        self.commit("exempt", {"CMakeLists.txt": PROJECT, ".gitignore": "build", "lib/old.cpp": function("old", "0")})
        self.commit("release", {"lib/new.hpp": function("in_header"), "lib/user.cpp": '#include <new.hpp>\n',
                                "lib/new.cpp": function("in_source"), "tests/sample_test.cpp": function("in_test")})

    def git(self, *words):
        subprocess.run(["git", "-C", self.root, "-c", "user.name=test", "-c", "user.email=test@taskwire.example",
                        "-c", "commit.gpgSign=false", "-c", "tag.gpgSign=false", *words],
                       check=True, capture_output=True)

    def commit(self, tag, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(exist_ok=True)
            (self.root / name).write_text(text)
        self.git("add", ".")
        self.git("commit", "-m", tag)
        self.git("tag", tag)

    def lint(self, status):
        done = subprocess.run([SOURCE / "tests/checks/tidy/lint.py", "--root", self.root, "--since=release",
                               "--exempt=exempt"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def test_each_kind_of_file_fails_also_after_a_later_commit(self):
        names = ("lib/new.hpp", "lib/new.cpp", "tests/sample_test.cpp", "tests/in_no_target.cpp")
        self.commit("findings", {name: function(f"f{number}", "0") for number, name in enumerate(names)})
        self.commit("later", {"README": ""})
        output = self.lint(1)
        for name in names:
            self.assertRegex(output, f"{name}:1:.*modernize-use-nullptr")

    def test_an_old_file_stays_exempt_when_it_is_moved_and_changed(self):
        self.git("mv", "lib/old.cpp", "lib/moved.cpp")
        self.commit("move", {"lib/moved.cpp": function("old", "0") + "\n", "lib/new.cpp": function("renamed")})
        self.assertIn("1 files have changed", self.lint(0))

    def test_a_unit_that_has_passed_is_skipped_until_its_header_changes(self):
        self.commit("clean", {"lib/user.cpp": '#include <new.hpp>\n' + function("user")})
        self.assertIn("user.cpp", self.lint(0))
        self.assertNotIn("user.cpp", self.lint(0))
        (self.root / "lib/new.hpp").write_text(function("in_header", "0"))
        for _ in range(2):
            self.assertIn("new.hpp:1:", self.lint(1))


if __name__ == "__main__":
    unittest.main(verbosity=2)
