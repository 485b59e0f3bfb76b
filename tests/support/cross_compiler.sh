#!/usr/bin/env bash
# Installs a cross compiler of Debian testing, which has GCC 16, into build/cross/root. The scripts
# build/cross/bin/TRIPLET-* run it and its binutils there, and see only this source tree.
# Needs root; exits with 77, and says why, where no root of Debian can be made. Delete build/cross to
# get newer packages.
# Usage: cross_compiler.sh TRIPLET
set -euo pipefail

support=$(cd "$(dirname "$0")" && pwd)
cross=$(realpath -m "$support/../../build/cross")
triplet=${1:?give a triplet, such as aarch64-linux-gnu}
in_root=(unshare -m "$support/in_root.sh" "$cross/root")

case $triplet in
*-mingw32) package=g++-mingw-w64-x86-64-posix driver=$triplet-g++-posix ;;
*) package=g++-16-$triplet driver=$triplet-g++-16 ;;
esac

write_wrapper() { # write_wrapper NAME PROGRAM
    printf '#!/usr/bin/env bash\nexec %s "$@"\n' "${in_root[*]@Q} $2" >"$cross/bin/$1"
    chmod +x "$cross/bin/$1"
}

"$support/packages.sh" -- debootstrap
"$support/rabbitmq_root.sh" forky "$cross/root" --bare
if [[ ! -L $cross/root/usr/bin/$driver && ! -e $cross/root/usr/bin/$driver ]]; then
    "${in_root[@]}" DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "$package"
fi
# CMake probes a compiler with sources from its own folder.
cmake_root=$(cmake -P /dev/stdin 2>&1 <<<"message(\${CMAKE_ROOT})")
cp -ru --parents "$cmake_root/Modules" "$cross/root"
mkdir -p "$cross/bin"
write_wrapper "$triplet-g++" "$driver"
for tool in ar ranlib nm objcopy objdump readelf strip; do
    write_wrapper "$triplet-$tool" "$triplet-$tool"
done
