#!/usr/bin/env bash
# Builds the libraries by a package manager, and a user's project with them.
# Usage: package_manager_test.sh conan|vcpkg FOLDER
# lib/docs/platforms.md says what each needs; without that the exit status is 77.
set -euo pipefail

root=$(realpath "$(dirname "$0")/../../..")
work=$(realpath -m "$2")
export CMAKE_GENERATOR=Ninja CMAKE_BUILD_PARALLEL_LEVEL=1 # other tests run meanwhile

skip() {
    echo "skipped: $*"
    exit 77
}

# A user's project finds the package, and its program runs.
consume() {
    cmake --fresh -S "$root/tests/package/consumer" -B "$work/consumer" -DCMAKE_BUILD_TYPE=Debug "$@"
    cmake --build "$work/consumer"
    "$work/consumer/consumer" | grep 'cannot connect to 127.0.0.1:1'
    "$work/consumer/unit_test"
}

# No server is asked: Asio and OpenSSL are the system's.
test_conan() {
    hash conan || skip "no conan in PATH"
    export CONAN_HOME=$work/home
    mkdir -p "$CONAN_HOME"
    echo 'compiler: {gcc: {version: ["16"]}}' >"$CONAN_HOME/settings_user.yml" # unknown to Conan 2.26
    conan profile detect --force
    printf '%s\n' '[platform_requires]' asio/1.22.1 openssl/3.0.0 '[conf]' tools.build:jobs=1 \
        >>"$CONAN_HOME/profiles/default"
    local -a how=(--no-remote -s compiler.cppstd=23 -s build_type=Debug)
    conan create "$root/lib/packaging/conan" "${how[@]}"
    (cd "$work" && conan install --requires 'taskwire/[*]' -g CMakeToolchain "${how[@]}")
    consume --toolchain "$work/conan_toolchain.cmake"
}

# Likewise, by empty ports.
test_vcpkg() {
    local port
    { hash vcpkg && [[ -n ${VCPKG_ROOT:-} ]]; } || skip "no vcpkg in PATH, or no VCPKG_ROOT"
    for port in asio openssl; do
        mkdir -p "$work/ports/$port"
        echo "{\"name\": \"$port\", \"version\": \"0\"}" >"$work/ports/$port/vcpkg.json"
        echo 'set(VCPKG_POLICY_EMPTY_PACKAGE enabled)' >"$work/ports/$port/portfile.cmake"
    done
    rm -rf "$work/installed"
    VCPKG_DISABLE_METRICS=1 VCPKG_FORCE_SYSTEM_BINARIES=1 VCPKG_MAX_CONCURRENCY=1 \
        vcpkg install taskwire:x64-linux --enforce-port-checks \
        --overlay-ports="$root/lib/packaging/vcpkg" --overlay-ports="$work/ports" \
        --binarysource=clear --x-asset-sources='clear;x-block-origin' \
        --x-install-root="$work/installed" --x-buildtrees-root="$work/trees" \
        --x-packages-root="$work/packages" --downloads-root="$work/downloads"
    local prefix=$work/installed/x64-linux package=debug/lib/pkgconfig/taskwire.pc
    test -e "$(pkg-config --variable=includedir "$prefix/$package")/taskwire/blocking.hpp"
    grep "^taskwire_$(pkg-config --modversion "$prefix/$package")_" <(ls "$work/installed/vcpkg/info")
    consume -DCMAKE_PREFIX_PATH="$prefix"
}

[[ ${TASKWIRE_TEST_LONG:-} == 1 ]] || skip "it belongs to the long form: TASKWIRE_TEST_LONG=1"
mkdir -p "$work"
"test_$1"
