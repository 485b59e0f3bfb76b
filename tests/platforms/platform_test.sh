#!/usr/bin/env bash
# Builds the libraries for another platform or by a package manager, and runs tests with them.
# Usage: platform_test.sh windows|boost|asio|conan|vcpkg FOLDER     (AMQP_URL: a broker)
# lib/docs/platforms.md says what each needs; without that the exit status is 77.
set -euo pipefail

root=$(realpath "$(dirname "$0")/../..")
work=$(realpath -m "$2")
export CMAKE_GENERATOR=Ninja CMAKE_BUILD_PARALLEL_LEVEL=1 # other tests run meanwhile

skip() {
    echo "skipped: $*"
    exit 77
}

configure() {
    cmake -S "$root" -B "$work/build" -DTASKWIRE_BUILD_TESTS=ON -DTASKWIRE_LIBRARY_TESTS_ONLY=ON \
        -DTASKWIRE_BUILD_TOOLS=OFF -DTASKWIRE_BUILD_EXAMPLES=OFF -DTASKWIRE_WERROR=ON \
        -DCMAKE_UNITY_BUILD=ON -DCMAKE_UNITY_BUILD_BATCH_SIZE=0 -DTASKWIRE_UNITY_TESTS=ON \
        -DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_FLAGS_DEBUG=-O0 "$@"
}

fast_tests() {
    ctest --test-dir "$work/build" --output-on-failure --no-tests=error -L fast "$@"
}

# A user's project finds the package, and its program runs.
consume() {
    cmake --fresh -S "$root/tests/package/consumer" -B "$work/consumer" -DCMAKE_BUILD_TYPE=Debug "$@"
    cmake --build "$work/consumer"
    "$work/consumer/consumer" | grep 'cannot connect to 127.0.0.1:1'
    "$work/consumer/unit_test"
}

on_another_asio() {
    configure "$@"
    cmake --build "$work/build" --target client_test blocking_test testing_test
    fast_tests -R '^(lib|blocking|testing)[.]' -E uri
    "$work/build/tests/blocking/blocking_test" --test-suite=broker
    cmake --install "$work/build" --prefix "$work/prefix" --component dev >/dev/null
    consume -DCMAKE_PREFIX_PATH="$work/prefix" --no-warn-unused-cli "$@"
}

test_boost() {
    [[ -e /usr/include/boost/asio.hpp ]] || skip "no Boost: tests/support/packages.sh platforms"
    on_another_asio -DTASKWIRE_ASIO=boost
}

test_asio() {
    [[ -n ${TASKWIRE_NEWER_ASIO:-} ]] || skip "TASKWIRE_NEWER_ASIO names no folder with asio.hpp"
    on_another_asio -DTASKWIRE_ASIO_INCLUDE_DIR="$TASKWIRE_NEWER_ASIO"
}

test_windows() {
    local ssl=${TASKWIRE_WINDOWS_OPENSSL:-}
    hash x86_64-w64-mingw32-g++-posix clang++-19 ld.lld-19 wine ||
        skip "tests/support/packages.sh platforms"
    [[ -n $ssl ]] || skip "TASKWIRE_WINDOWS_OPENSSL names no OpenSSL for Windows"
    # These libraries are headers alone; the rest of /usr/include is for Linux.
    mkdir -p "$work/include" "$work/doctest"
    ln -sf /usr/include/{asio,doctest} "$work/include"
    cat >"$work/doctest/doctestConfig.cmake" <<END
add_library(doctest::doctest INTERFACE IMPORTED)
target_include_directories(doctest::doctest INTERFACE "$work/include")
END
    # GNU ld takes minutes for one of these programs, and this GCC calls no other linker.
    local link runtime
    runtime=$(dirname "$(x86_64-w64-mingw32-g++-posix -print-libgcc-file-name)")
    link="clang++-19 --target=x86_64-w64-mingw32 -fuse-ld=lld -static -pthread -L$runtime"
    echo "set(CMAKE_CXX_LINK_EXECUTABLE \"$link <OBJECTS> -o <TARGET> <LINK_LIBRARIES>\")" \
        >"$work/link.cmake"
    configure --toolchain "$root/lib/cmake/mingw-w64.cmake" -DOPENSSL_ROOT_DIR="$ssl" \
        -DCMAKE_PROJECT_INCLUDE="$work/link.cmake" \
        -DTASKWIRE_ASIO_INCLUDE_DIR="$work/include" -Ddoctest_DIR="$work/doctest"
    cmake --build "$work/build"
    # Without mscoree and mshtml Wine does not offer to download Mono and Gecko.
    export WINEPREFIX=$work/wine WINEPATH=$ssl/bin WINEDEBUG=-all WINEDLLOVERRIDES=mscoree,mshtml=
    mkdir -p "$WINEPREFIX"
    trap 'wineserver --kill' EXIT # that of this prefix
    wineserver --persistent
    wineboot >"$work/wine.log" 2>&1
    wine "$work/build/tests/blocking/blocking_test.exe" --test-suite=broker
    wine "$work/build/tests/proto/test_proto_recovery.exe" --test-suite=exhaustive
    fast_tests
}

# No server is asked: Asio and OpenSSL are the system's.
test_conan() {
    hash conan || skip "no conan in PATH"
    export CONAN_HOME=$work/home
    conan profile detect --force
    printf '%s\n' '[platform_requires]' asio/1.22.1 openssl/3.0.0 '[conf]' tools.build:jobs=1 \
        >>"$CONAN_HOME/profiles/default"
    local -a how=(--no-remote -s compiler.cppstd=20 -s build_type=Debug)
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
unset TASKWIRE_TEST_LONG # the tests within take their short form
mkdir -p "$work"
"test_$1"
