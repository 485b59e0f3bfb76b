#!/usr/bin/env bash
# Installs, builds and tests everything, on a fresh machine or a used one.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
. "$root/tests/support/steps.sh"

usage() {
    cat <<'END'
usage: tests/run.sh [--fast] [--asan|--tsan] [--long] [CTEST-OPTION...]

Installs what is missing (Debian packages), builds with warnings as errors in build/tests and runs
the whole suite. Tests that need a broker start a private RabbitMQ; one that runs already is left
alone.

  --fast   only what needs neither a broker nor patience: about a minute after a build
  --asan   the same with the address and undefined-behaviour sanitizers, in build/asan
  --tsan   the same with the thread sanitizer, in build/tsan
  --long   longer fuzzing, simulation and fault runs (sets TASKWIRE_TEST_LONG=1)

Other options go to ctest: tests/run.sh -R proto
END
}

build=$root/build/tests
flags=(-DCMAKE_BUILD_TYPE=RelWithDebInfo "-DCMAKE_CXX_FLAGS_RELWITHDEBINFO=-O2 -g1 -DNDEBUG")
runner=()
selection=()

sanitize() { # sanitize FOLDER SANITIZERS
    build=$root/build/$1
    flags=(-DCMAKE_BUILD_TYPE=Debug "-DCMAKE_CXX_FLAGS_DEBUG=-O1 -g1" "-DTASKWIRE_SANITIZE=$2")
}

main() {
    while (($# > 0)); do
        case $1 in
        --fast) selection=(-L fast) ;;
        --asan) sanitize asan address,undefined ;;
        --tsan)
            sanitize tsan thread
            # GCC 12's thread sanitizer cannot place its shadow where kernels randomise widely.
            if setarch -R true 2>/dev/null; then runner=(setarch -R); fi
            ;;
        --long) export TASKWIRE_TEST_LONG=1 ;;
        -h | --help) usage && return ;;
        *) break ;;
        esac
        shift
    done
    step packages
    "$root/tests/support/packages.sh" build broker tests packaging fuzz
    [[ ${TASKWIRE_TEST_LONG:-} != 1 ]] || "$root/tests/support/packages.sh" platforms
    step_done "everything is installed"
    step build
    mkdir -p "$build"
    # As the quickstart builds the tools: a folder's sources, compiled together, read Asio's headers
    # once, which saves most of the time. It fails if two of them use the same private name.
    quietly "$build/build.log" cmake -S "$root" -B "$build" -G Ninja "${flags[@]}" \
        -DTASKWIRE_BUILD_TESTS=ON -DTASKWIRE_BUILD_CODEGEN=ON -DTASKWIRE_WERROR=ON \
        -DCMAKE_UNITY_BUILD=ON -DCMAKE_UNITY_BUILD_BATCH_SIZE=0 -DTASKWIRE_UNITY_TESTS=ON
    quietly "$build/build.log" cmake --build "$build"
    step_done "${build#"$root"/}, no warnings"
    "${runner[@]}" ctest --test-dir "$build" --output-on-failure --no-tests=error -j5 \
        "${selection[@]}" "$@"
}

main "$@"
