#!/usr/bin/env bash
# Builds all that people install, into build/packages.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
. "$root/tests/support/steps.sh"
out=$root/build/packages
log=$root/build/package.log
site=$root/build/native/html

usage() {
    cat <<'END'
usage: tools/package.sh [--arm64]

Installs what is missing (Debian 12), and writes into build/packages:

  taskwire_*.deb, libtaskwire-dev_*.deb   for Debian 12 and later
  taskwire-doc_*.deb                      the manual and the API reference, as a site
  taskwire-*-linux-*.tar.gz               static program, manual, site, completions, systemd unit
  SHA256SUMS

  --arm64   also the tarball for arm64, by the cross compiler of Debian testing; needs root
END
}

pack_native() {
    local build=$root/build/native
    step build
    quietly "$log" cmake -S "$root" --preset release -B "$build"
    quietly "$log" cmake --build "$build"
    quietly "$log" cmake --build "$build" --target docs
    quietly "$log" cpack --config "$build/CPackConfig.cmake" -B "$out"
    quietly "$log" cpack --config "$build/CPackConfig.cmake" -B "$out" -D CPACK_COMPONENTS_ALL=doc
    rm -r "$out/_CPack_Packages"
    quietly "$log" "$root/tools/packaging/tarball.sh" "$build" "$(dpkg --print-architecture)" \
        "$out" "$site"
    step_done "Debian packages and static program"
}

pack_arm64() {
    local build=$root/build/arm64
    local libraries=$build/libraries
    step arm64
    quietly "$log" "$root/tests/support/cross_compiler.sh" aarch64-linux-gnu
    quietly "$log" "$root/tests/support/foreign_libraries.sh" arm64 "$libraries" \
        libasio-dev libcli11-dev libhttp-parser-dev libssl-dev libutfcpp-dev nlohmann-json3-dev
    quietly "$log" cmake -S "$root" --preset release -B "$build" -DCMAKE_SYSTEM_NAME=Linux \
        -DCMAKE_SYSTEM_PROCESSOR=aarch64 "-DCMAKE_PREFIX_PATH=$libraries/usr" \
        "-DCMAKE_CXX_COMPILER=$root/build/cross/bin/aarch64-linux-gnu-g++" -DOPENSSL_USE_STATIC_LIBS=ON
    quietly "$log" "$root/tools/packaging/tarball.sh" "$build" arm64 "$out" "$site"
    step_done "static program"
}

main() {
    case $* in
    '' | --arm64) ;;
    -h | --help) usage && return ;;
    *) usage >&2 && return 64 ;;
    esac
    "$root/tests/support/toolchain.sh"
    step packages
    "$root/tests/support/packages.sh" build docs packaging
    step_done "everything is installed"
    rm -rf "$out"
    mkdir -p "$out"
    pack_native
    [[ $* != --arm64 ]] || pack_arm64
    (cd "$out" && sha256sum -- *.deb *.tar.gz >SHA256SUMS)
    (cd "$root" && du -h build/packages/*)
}

main "$@"
