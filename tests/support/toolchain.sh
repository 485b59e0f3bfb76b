#!/usr/bin/env bash
# Checks the compiler and CMake before anything is installed, and says where to get newer ones.
set -euo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
read -ra compiler <<<"${CXX:-c++}"
problems=()

version_of() { # version_of COMMAND...
    "$@" 2>/dev/null | grep -m 1 -oE '[0-9]+(\.[0-9]+)+' || true
}

require() { # require PROGRAM VERSION MINIMUM
    if [[ ! $2 ]]; then
        problems+=("there is no $1")
    elif ! printf '%s\n' "$3" "$2" | sort --version-sort --check=quiet; then
        problems+=("$(command -v "$1") is version $2")
    fi
}

if [[ $("${compiler[@]}" --version 2>/dev/null) == *clang* ]]; then
    require "${compiler[0]}" "$(version_of "${compiler[@]}" -dumpversion)" 22
else
    require "${compiler[0]}" "$(version_of "${compiler[@]}" -dumpfullversion)" 16
fi
if ((${#problems[@]} == 0)); then
    # Only the header's own errors count: the C library's headers may not be installed yet.
    errors=$("${compiler[@]}" -std=c++23 -E -x c++ "$root/proto/taskwire/toolchain.hpp" 2>&1 >/dev/null) || true
    if [[ $errors =~ taskwire\ needs[^\"]* ]]; then problems+=("${BASH_REMATCH[0]}"); fi
fi
require cmake "$(version_of cmake --version)" 4.4
((${#problems[@]} > 0)) || exit 0

{
    echo "taskwire needs GCC 16 or clang 22, and CMake 4.4, but:"
    printf '  %s\n' "${problems[@]}"
    echo "Put newer ones first in PATH, or set CXX. To get them from conda-forge, with micromamba:"
    echo "  $root/tools/install_toolchain.sh ~/gcc-16 && export PATH=~/gcc-16/bin:\$PATH"
    echo "lib/docs/platforms.md has other ways."
} >&2
exit 69
