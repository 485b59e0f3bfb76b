"""An old compiler, standard library, standard or CMake is refused at once, with the remedy."""
import itertools
import os
import re
import subprocess
import tempfile
import unittest

from harness.paths import SOURCE

DEBIAN_PATH = "/usr/bin:/bin"  # Debian 12 has GCC 12 and CMake 3.25
HEADERS = [each for folder in ("lib", "proto") for each in (SOURCE / folder).glob("taskwire/*.hpp")
           if each.name not in ("version.hpp", "constants.gen.hpp")]


def refusal(*command, **environment):
    done = subprocess.run(command, env={**os.environ, **environment}, capture_output=True, text=True, timeout=120)
    return done.stderr if done.returncode != 0 else ""


def compile_headers(standard, *headers):
    return refusal("g++", f"-std={standard}", "-fsyntax-only", "-Wall", "-Wextra", "-Werror",
                   "-DASIO_DISABLE_STD_ALIGNED_ALLOC", f"-I{SOURCE}/proto", f"-I{SOURCE}/lib",
                   *(f"-include{each}" for each in headers), "-xc++", "/dev/null")


class OldToolchain(unittest.TestCase):
    def test_the_scripts_name_what_is_too_old(self):
        for script in ("tools/quickstart.sh", "tests/run.sh", "tools/package.sh"):
            with self.subTest(script):
                self.assertRegex(refusal(SOURCE / script, PATH=DEBIAN_PATH, CXX="g++-12"),
                                 r"(?s)needs GCC 16.*g\+\+-12 is version 12.*cmake.*install_toolchain\.sh")

    def test_clang_needs_a_new_standard_library(self):
        libgcc = subprocess.check_output(["g++-12", "-print-libgcc-file-name"], text=True)
        clang = f"clang++-22 --gcc-install-dir={os.path.dirname(libgcc)}"
        self.assertIn("the libstdc++ of GCC 16", refusal(SOURCE / "tests/support/toolchain.sh", CXX=clang))

    def test_cmake_names_the_compiler(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        text = refusal("cmake", "-G", "Ninja", "-S", SOURCE, "-B", folder, CXX="g++-12")
        self.assertRegex(" ".join(text.split()), r"needs GCC 16 or clang 22, but \S*g\+\+-12 is version 12")

    def test_each_header_stops_at_an_older_standard(self):
        self.assertGreater(len(HEADERS), 40)
        for header, standard in itertools.product(HEADERS, ("c++11", "c++17", "c++20")):
            with self.subTest(header.name, standard=standard):
                first, stop = re.findall(".*error: .*", compile_headers(standard, header))
                self.assertIn("compile with -std=c++23", first)
                self.assertIn("fatal error: taskwire/see-the-error-above", stop)

    def test_the_headers_compile_as_cxx26(self):
        self.assertEqual(compile_headers("c++26", *HEADERS), "")


if __name__ == "__main__":
    unittest.main(verbosity=2)
