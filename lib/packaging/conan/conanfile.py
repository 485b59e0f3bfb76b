"""The recipe for Conan 2. It builds the source tree that it is in."""
import pathlib
import re
from typing import Any

from conan import ConanFile
from conan.tools.build import check_min_cppstd
from conan.tools.cmake import CMake, CMakeDeps, CMakeToolchain, cmake_layout
from conan.tools.files import copy


class Taskwire(ConanFile):
    name = "taskwire"
    description = "AMQP 0-9-1 client for RabbitMQ, for C++23"
    package_type = "static-library"
    settings = "os", "arch", "compiler", "build_type"
    options: Any = {"asio": ["standalone", "boost"]}  # Conan replaces it by the chosen values
    default_options = {"asio": "standalone"}

    def _tree(self) -> pathlib.Path:
        return pathlib.Path(self.recipe_folder).parents[2]

    def set_version(self) -> None:
        project = (self._tree() / "CMakeLists.txt").read_text(encoding="utf-8")
        self.version = re.findall(r"project\(taskwire VERSION (\S+)", project)[0]

    def export_sources(self) -> None:
        for pattern in ("CMakeLists.txt", "proto/*", "lib/*", "tools/packaging/*"):
            copy(self, pattern, self._tree(), self.export_sources_folder, excludes="build")

    def requirements(self) -> None:
        # The archive holds a part of Asio: another version is another package.
        self.requires("boost/[>=1.81]" if self.options.asio == "boost" else "asio/[>=1.22]",
                      transitive_headers=True, package_id_mode="patch_mode")
        self.requires("openssl/[>=3 <5]")

    def validate(self) -> None:
        check_min_cppstd(self, 23)

    def layout(self) -> None:
        cmake_layout(self)

    def generate(self) -> None:
        CMakeDeps(self).generate()
        toolchain = CMakeToolchain(self)
        toolchain.cache_variables.update(
            TASKWIRE_ASIO=str(self.options.asio), TASKWIRE_BUILD_TOOLS=False,
            TASKWIRE_BUILD_EXAMPLES=False, CMAKE_UNITY_BUILD=True, CMAKE_UNITY_BUILD_BATCH_SIZE=0)
        toolchain.generate()

    def build(self) -> None:
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def package(self) -> None:
        CMake(self).install(component="dev")

    def package_info(self) -> None:
        # The project's own CMake package has Asio's definitions, and checks its version.
        self.cpp_info.set_property("cmake_find_mode", "none")
        self.cpp_info.builddirs = ["lib/cmake/taskwire"]
        self.cpp_info.libs = ["taskwire_testing", "taskwire_client", "taskwire_proto"]
