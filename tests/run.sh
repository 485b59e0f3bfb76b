#!/usr/bin/env bash
# Installs, builds and runs the tests, on a fresh machine or a used one.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
. "$root/tests/support/steps.sh"

usage() {
    cat <<'END'
usage: tests/run.sh [--fast|--all|--extra] [--asan|--tsan] [--long] [CTEST-OPTION...]

Installs the Debian packages that are missing, builds with warnings as errors, and runs the tests.
Tests that need a broker start a private RabbitMQ; one that is already running is left alone.

  --fast     unit tests and a short simulation, without a broker
  (default)  also captured frames, the fuzz corpus, and the library and tools on one RabbitMQ
  --all      also other RabbitMQ versions, clusters, chaos, packages, fuzzing, linters and
             benchmark guards, on an optimised build
  --extra    only what --all adds to the default

  --asan     build with the address and undefined-behaviour sanitizers, in build/asan
  --tsan     build with the thread sanitizer, in build/tsan
  --long     longer fuzzing, simulation and fault runs, and every RabbitMQ version; implies --all
             unless you name a tier

Other options go to ctest: tests/run.sh --fast -R proto
END
}

declare -A sanitizers=([asan]='address,undefined' [tsan]=thread)
tiers=() sanitizer='' ctest_options=()

refuse() {
    echo "tests/run.sh: $* (see --help)" >&2
    exit 64
}

parse_options() {
    while (($# > 0)); do
        case $1 in
        --fast) tiers=(fast) ;;
        --all) tiers=(default extra) ;;
        --extra) tiers=(extra) ;;
        --asan | --tsan) sanitizer=${1#--} ;;
        --long) export TASKWIRE_TEST_LONG=1 ;;
        -h | --help) usage && exit ;;
        *) ctest_options+=("$1") ;;
        esac
        shift
    done
    if ((${#tiers[@]} == 0)); then
        tiers=(default)
        [[ ${TASKWIRE_TEST_LONG:-} != 1 ]] || tiers+=(extra)
    fi
}

# ctest ignores what it does not know, and would run a whole tier after a typing error.
check_ctest_options() {
    local word previous='' known
    known=$(ctest --help | grep -oE -- '--[a-z-]+')
    for word in "${ctest_options[@]}"; do
        case $word in
        # It would run tests of the default tier, too, without building them.
        --rerun-failed) [[ ${tiers[*]} != fast ]] || refuse "use $word without --fast" ;;
        --*) grep -qxF -- "${word%%=*}" <<<"$known" || refuse "unknown option '$word'" ;;
        -*) ;;
        *) [[ $previous == -* ]] || refuse "unexpected word '$word'; -R NAME selects tests" ;;
        esac
        previous=$word
    done
    [[ ! $previous =~ ^-(R|E|L|LE)$ ]] || refuse "$previous needs a regular expression"
}

install_packages() { # install_packages TIER
    local sets=(build "$1-tests")
    [[ $1 == fast ]] || sets+=(broker)
    if [[ $1 == extra ]]; then
        sets+=(packaging fuzz)
        [[ ${TASKWIRE_TEST_LONG:-} != 1 ]] || sets+=(platforms)
    fi
    step packages
    "$root/tests/support/packages.sh" "${sets[@]}"
    step_done "everything is installed"
}

folder_of() { # folder_of TIER
    if [[ $sanitizer ]]; then
        echo "build/$sanitizer"
    elif [[ $1 == extra ]]; then
        echo build/extra
    else
        echo build/tests
    fi
}

# Sources that are compiled together read Asio's headers once, which saves most of the time.
common_options=(-G Ninja -DTASKWIRE_BUILD_TESTS=ON -DTASKWIRE_BUILD_CODEGEN=ON -DTASKWIRE_WERROR=ON
    -DCMAKE_UNITY_BUILD=ON -DTASKWIRE_UNITY_TESTS=ON)
# The extra tier measures and packages the programs, so it builds them like a release.
release_options=(-DCMAKE_BUILD_TYPE=RelWithDebInfo
    '-DCMAKE_CXX_FLAGS_RELWITHDEBINFO=-O2 -g1 -DNDEBUG' -DCMAKE_UNITY_BUILD_BATCH_SIZE=0)
# All else aims at a short build. The limit on sources compiled together keeps one edit cheap.
quick_options=(-DCMAKE_BUILD_TYPE=Debug -DCMAKE_UNITY_BUILD_BATCH_SIZE=22 -DTASKWIRE_SHARED_FMT=ON
    -DCMAKE_EXE_LINKER_FLAGS=-fuse-ld=mold)

build() { # build TIER
    local folder extra=OFF options
    folder=$root/$(folder_of "$1")
    [[ $1 != extra ]] || extra=ON
    case $sanitizer:$1 in
    :extra) options=("${release_options[@]}") ;;
    :*) options=("${quick_options[@]}" -DCMAKE_CXX_FLAGS_DEBUG=-O0 -DTASKWIRE_PRECOMPILE=ON) ;;
    *) options=("${quick_options[@]}" '-DCMAKE_CXX_FLAGS_DEBUG=-O1 -g1'
        -DTASKWIRE_SANITIZE="${sanitizers[$sanitizer]}") ;;
    esac
    step build
    mkdir -p "$folder"
    quietly "$folder/build.log" cmake -S "$root" -B "$folder" "${common_options[@]}" \
        "${options[@]}" -DTASKWIRE_EXTRA_TESTS="$extra" \
        -DCMAKE_CXX_COMPILER_LAUNCHER="$(command -v ccache)"
    # Without this setting ccache skips every source that uses a precompiled header.
    CCACHE_SLOPPINESS=pch_defines,time_macros \
        quietly "$folder/build.log" cmake --build "$folder" --target "tests-$1"
    step_done "$(folder_of "$1"), no warnings"
}

ctest_in() { # ctest_in TIER CTEST-OPTION...
    local labels=$1 cores runner=()
    [[ $1 != default ]] || labels='fast|default'
    # schedule.cmake gives each test its share. Beyond four cores the shared broker is the limit.
    cores=$(nproc)
    ((cores <= 4)) || cores=4
    # GCC 12's thread sanitizer cannot place its shadow where kernels randomise widely.
    if [[ $sanitizer == tsan ]] && setarch -R true 2>/dev/null; then runner=(setarch -R); fi
    "${runner[@]}" ctest --test-dir "$root/$(folder_of "$1")" -L "$labels" -j $((5 * cores)) \
        "${@:2}" "${ctest_options[@]}"
}

# When ctest is interrupted or stops at a failure, it does not run the tests that stop the brokers.
stop_brokers() { # stop_brokers TIER
    local folder
    for folder in "$root/$(folder_of "$1")"/broker*/; do
        "$root/tests/support/broker.sh" stop "$folder" || true
    done
}

# RabbitMQ 3.13 and 4.2 take turns, a day each.
choose_broker() {
    local versions=(3.13 4.2)
    export TASKWIRE_TEST_BROKER=${TASKWIRE_TEST_BROKER:-${versions[EPOCHSECONDS / 86400 % 2]}}
}

main() {
    local tier has_run=''
    parse_options "$@"
    choose_broker
    for tier in "${tiers[@]}"; do
        install_packages "$tier"
        check_ctest_options
        build "$tier"
        # Options such as -R may select no test of this tier, but some of the next.
        [[ $(ctest_in "$tier" -N) != *'Total Tests: 0' ]] || continue
        # shellcheck disable=SC2064 # the local variable is gone when the trap runs
        trap "stop_brokers $tier" EXIT
        ctest_in "$tier" --output-on-failure --no-tests=error
        trap - EXIT
        has_run=yes
    done
    [[ $has_run ]] || refuse "'${ctest_options[*]}' selects no test (tiers: ${tiers[*]})"
    if [[ ${tiers[*]} == default ]]; then
        echo "tests/run.sh --all would add other RabbitMQ versions, clusters, chaos, packages," \
            "fuzzing, linters and benchmark guards."
    fi
}

main "$@"
