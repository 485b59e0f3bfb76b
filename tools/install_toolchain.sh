#!/usr/bin/env bash
# Installs GCC 16 and CMake 4.4 from conda-forge, for a system whose own are too old.
set -euo pipefail

usage() {
    cat <<'END'
usage: tools/install_toolchain.sh FOLDER

Installs GCC 16 and CMake 4.4 into FOLDER; then put FOLDER/bin first in PATH. The compiler uses this
system's headers and libraries. Needs micromamba, mamba or conda, and changes nothing else.
END
}

case ${1:-} in
-h | --help) usage && exit ;;
'' | -*) usage >&2 && exit 64 ;;
esac
folder=$(realpath -m "$1")
packages=$folder/conda
installer=$(type -P micromamba mamba conda | head -n 1) || true
if [[ ! $installer ]]; then
    printf '%s\n' "install_toolchain.sh: needs micromamba, mamba or conda. micromamba is a single file:" \
        "  https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html" >&2
    exit 69
fi

case $(uname -m) in
x86_64) platform=linux-64 ;;
*) platform=linux-$(uname -m) ;;
esac
# The compiler's package depends on conda's own C library, which the wrappers below ignore.
"$installer" create --yes --quiet --prefix "$packages" --override-channels --channel conda-forge \
    "gxx_impl_$platform=16" cmake=4.4
mkdir -p "$folder/bin" "$folder/lib"
ln -sf "$packages"/bin/{cmake,ctest,cpack} "$folder/bin"
# conda's specs file makes programs load all of its libraries, such as its OpenSSL. They get a folder
# with only the compiler's runtime instead, unless they link that statically.
ln -sf "$packages"/lib/lib{stdc++,gcc_s,atomic,asan,tsan,ubsan}.so* "$folder/lib"
sed -i "s|%{!static:-rpath [^}]*}|%{!static*:-rpath $folder/lib}|" "$packages"/lib/gcc/*/*/specs
for name in cc gcc c++ g++; do
    printf '#!/bin/sh\nexec "%s" --sysroot=/ "$@"\n' \
        "$packages/bin/$(uname -m)-conda-linux-gnu-$name" >"$folder/bin/$name"
    chmod +x "$folder/bin/$name"
done
echo "Now run: export PATH=$folder/bin:\$PATH"
