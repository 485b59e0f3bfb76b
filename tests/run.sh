#!/usr/bin/env bash
# Installs, builds and runs the tests, on a fresh machine or a used one.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
. "$root/tests/support/steps.sh"

# The groups of the extra tier. CI always runs the first list, and one line of the second.
constant_groups=(core rabbitmq-4.3)
rotation=(
    'rabbitmq-3.10 fuzz'
    'asan'
    'release'
    'chaos'
    'rabbitmq-3.13 rabbitmq-4.2'
    'rabbitmq-4.0'
    'matrix'
)
read -ra all_groups <<<"${constant_groups[*]} ${rotation[*]}"

usage() {
    cat <<END
usage: tests/run.sh [--fast|--all|--extra|--group NAME|--rotation N] [--asan|--tsan] [--long]
                    [CTEST-OPTION...]

Installs the Debian packages that are missing, builds with warnings as errors, and runs the tests.
Tests that need a broker start a private RabbitMQ; one that is already running is left alone.

  --fast        unit tests and a short simulation, without a broker
  (default)     also captured frames, the fuzz corpus, and the library and tools on one RabbitMQ
  --all         also the extra tier: other RabbitMQ versions, clusters, chaos, sanitizers, packages,
                fuzzing, linters, benchmark guards and other compilers
  --extra       only the extra tier
  --group NAME  only this group of the extra tier; can be repeated. tests/README.md describes them.
  --list-groups print the names of the groups, and exit
  --rotation N  only the groups that CI runs after the default: ${constant_groups[*]}, and for N modulo ${#rotation[@]}:
$(for turn in "${!rotation[@]}"; do printf '%18s  %s\n' "$turn" "${rotation[turn]}"; done)

  --asan        build with the address and undefined-behaviour sanitizers
  --tsan        build with the thread sanitizer
  --long        longer fuzzing, simulation and fault runs, with the extra tier on an optimised
                build; implies --all unless you choose the tests

Other options go to ctest: tests/run.sh --fast -R proto
END
}

declare -A sanitizers=([asan]='address,undefined' [tsan]=thread)
tiers=() groups=() sanitizer='' ctest_options=() reruns_failed='' has_run=''

refuse() {
    echo "tests/run.sh: $* (see --help)" >&2
    exit 64
}

is_in() { printf '%s\n' "${@:2}" | grep -xF -- "$1" >/dev/null; } # is_in WORD LIST...

add_group() { # add_group NAME
    is_in "$1" "${all_groups[@]}" || refuse "--group needs one of: ${all_groups[*]}"
    groups+=("$1")
}

add_rotation() { # add_rotation N
    local turn rotating
    [[ $1 =~ ^[0-9]{1,9}$ ]] || refuse "--rotation needs a number"
    turn=$((10#$1 % ${#rotation[@]}))
    read -ra rotating <<<"${rotation[turn]}"
    groups+=("${constant_groups[@]}" "${rotating[@]}")
    export TASKWIRE_TEST_ROTATION=$1 # it also selects the simulations' fresh seeds, and a row of the matrix
    echo "tests/run.sh --rotation $1: ${constant_groups[*]} ${rotating[*]}"
}

parse_options() {
    while (($# > 0)); do
        case $1 in
        --fast) tiers=(fast) groups=() ;;
        --all) tiers=(fast default) groups=("${all_groups[@]}") ;;
        --extra) tiers=() groups=("${all_groups[@]}") ;;
        --group) add_group "${2:-}" && shift ;;
        --rotation) add_rotation "${2:-}" && shift ;;
        --group=*) add_group "${1#*=}" ;;
        --rotation=*) add_rotation "${1#*=}" ;;
        --rerun-failed) reruns_failed=yes ;;
        --asan | --tsan) sanitizer=${1#--} ;;
        --long) export TASKWIRE_TEST_LONG=1 ;;
        --list-groups) printf '%s\n' "${all_groups[@]}" && exit ;;
        -h | --help) usage && exit ;;
        *) ctest_options+=("$1") ;;
        esac
        shift
    done
    if ((${#tiers[@]} + ${#groups[@]} == 0)); then
        tiers=(fast default)
        [[ ${TASKWIRE_TEST_LONG:-} != 1 ]] || groups=("${all_groups[@]}")
    fi
}

# ctest ignores what it does not know, and would run a whole tier after a typing error.
check_ctest_options() {
    local word previous='' known
    known=$(ctest --help | grep -oE -- '--[a-z-]+')
    for word in "${ctest_options[@]}"; do
        case $word in
        --*) grep -qxF -- "${word%%=*}" <<<"$known" || refuse "unknown option '$word'" ;;
        -*) ;;
        *) [[ $previous == -* ]] || refuse "unexpected word '$word'; -R NAME selects tests" ;;
        esac
        previous=$word
    done
    [[ ! $previous =~ ^-(R|E|L|LE)$ ]] || refuse "$previous needs a regular expression"
}

install_packages() {
    local sets=(build broker default-tests)
    if ((${#groups[@]} > 0)); then
        sets=(build broker extra-tests packaging fuzz)
        ! is_in release "${groups[@]}" || sets+=(recipes)
    elif [[ ${tiers[*]} == fast ]]; then
        sets=(build fast-tests)
    fi
    step packages
    "$root/tests/support/packages.sh" "${sets[@]}"
    step_done "everything is installed"
}

# Sources that are compiled together read Asio's headers once, which saves most of the time.
common_options=(-G Ninja -DTASKWIRE_BUILD_TESTS=ON -DTASKWIRE_BUILD_CODEGEN=ON -DTASKWIRE_WERROR=ON
    -DCMAKE_UNITY_BUILD=ON -DTASKWIRE_UNITY_TESTS=ON)
# Programs that are measured, packaged or put under load are built like a release.
release_options=(-DCMAKE_BUILD_TYPE=RelWithDebInfo
    '-DCMAKE_CXX_FLAGS_RELWITHDEBINFO=-O2 -g1 -DNDEBUG' -DCMAKE_UNITY_BUILD_BATCH_SIZE=0)
# All else aims at a short build. The limit on sources compiled together keeps one edit cheap.
quick_options=(-DCMAKE_BUILD_TYPE=Debug -DCMAKE_UNITY_BUILD_BATCH_SIZE=22 -DTASKWIRE_SHARED_FMT=ON
    -DTASKWIRE_PRECOMPILE=ON -DCMAKE_EXE_LINKER_FLAGS=-fuse-ld=mold)

# The presets have folders of their own, with other options.
folder_of() { # folder_of BUILD
    if [[ $1 == unoptimised ]]; then echo build/tests; else echo "build/tests-$1"; fi
}

configure() { # configure BUILD LABEL...
    local folder extra=ON options
    folder=$root/$(folder_of "$1")
    ! is_in fast "${@:2}" || extra=OFF
    case $1 in
    unoptimised) options=("${quick_options[@]}" -DCMAKE_CXX_FLAGS_DEBUG=-O0) ;;
    optimised) options=("${release_options[@]}") ;;
    *) options=("${quick_options[@]}" '-DCMAKE_CXX_FLAGS_DEBUG=-O0 -g1'
        -DTASKWIRE_SANITIZE="${sanitizers[$1]}") ;;
    esac
    mkdir -p "$folder"
    quietly "$folder/build.log" cmake -S "$root" -B "$folder" "${common_options[@]}" \
        "${options[@]}" -DTASKWIRE_EXTRA_TESTS="$extra" \
        -DCMAKE_CXX_COMPILER_LAUNCHER="$(command -v ccache)"
}

compile() { # compile BUILD LABEL...
    local folder labels=("${@:2}")
    folder=$root/$(folder_of "$1")
    # Without this setting ccache skips every source that uses a precompiled header.
    CCACHE_SLOPPINESS=pch_defines,time_macros \
        quietly "$folder/build.log" cmake --build "$folder" --target "${labels[@]/#/tests-}"
}

# A regular expression for the tests that have failed last. ctest's own --rerun-failed ignores labels,
# and takes tests by their numbers, which differ with and without the extra tier.
failed_tests() { # failed_tests BUILD
    local log
    log=$root/$(folder_of "$1")/Testing/Temporary/LastTestsFailed.log
    echo "^($([[ ! -e $log ]] || cut -d: -f2- "$log" | sed 's/$/|/' | tr -d '\n')-)\$"
}

ctest_in() { # ctest_in BUILD LABEL-REGEX CTEST-OPTION...
    local cores runner=() selection=(-L "^($2)\$")
    [[ ! $reruns_failed ]] || selection+=(-R "$(failed_tests "$1")")
    # schedule.cmake gives each test its share. Beyond four cores the shared broker is the limit.
    cores=$(nproc)
    ((cores <= 4)) || cores=4
    # GCC 12's thread sanitizer cannot place its shadow where kernels randomise widely.
    if [[ $1 == tsan ]] && setarch -R true 2>/dev/null; then runner=(setarch -R); fi
    "${runner[@]}" ctest --test-dir "$root/$(folder_of "$1")" "${selection[@]}" -j $((5 * cores)) \
        "${@:3}" "${ctest_options[@]}"
}

# When ctest is interrupted or stops at a failure, it does not run the tests that stop the brokers.
stop_brokers() { # stop_brokers BUILD
    local folder
    for folder in "$root/$(folder_of "$1")"/broker*/; do
        "$root/tests/support/broker.sh" stop "$folder" || true
    done
}

warn_of_missing_versions() { # warn_of_missing_versions BUILD
    local log
    log=$root/$(folder_of "$1")/Testing/Temporary/LastTest.log
    [[ ! -e $log ]] ||
        sed -En 's/^no (RabbitMQ|toolchain) .*/tests\/run.sh: tests were skipped: &/p' "$log" >&2
}

# Builds and runs the tests with these labels, in this build or with the chosen sanitizer.
run_tests() { # run_tests BUILD LABEL...
    local build=${sanitizer:-$1} labels=("${@:2}") regex
    ((${#labels[@]} > 0)) || return 0
    regex=$(IFS='|' && echo "${labels[*]}")
    step build
    configure "$build" "${labels[@]}"
    # Options such as -R may select no test here, but some in the next build.
    if [[ $(ctest_in "$build" "$regex" -N 2>&1) == *'Total Tests: 0' ]]; then
        step_done "$(folder_of "$build") has no selected test"
        return
    fi
    compile "$build" "${labels[@]}"
    step_done "$(folder_of "$build"), no warnings"
    # shellcheck disable=SC2064 # the local variable is gone when the trap runs
    trap "stop_brokers $build" EXIT
    ctest_in "$build" "$regex" --output-on-failure --no-tests=error
    trap - EXIT
    has_run=yes
    warn_of_missing_versions "$build"
}

run_groups() {
    local group unoptimised=() optimised=() sanitized=()
    for group in "${groups[@]}"; do
        case $group:${TASKWIRE_TEST_LONG:-} in
        asan:*) sanitized=(fast main) ;;
        release:*) optimised+=(release main) ;;
        chaos:* | *:1) optimised+=("$group") ;;
        *) unoptimised+=("$group") ;;
        esac
    done
    run_tests unoptimised "${unoptimised[@]}"
    run_tests optimised "${optimised[@]}"
    run_tests asan "${sanitized[@]}"
}

main() {
    parse_options "$@"
    install_packages
    check_ctest_options
    run_tests unoptimised "${tiers[@]}"
    run_groups
    [[ $has_run ]] || refuse "the options select no test in:" "${tiers[@]}" "${groups[@]}"
    if [[ ${tiers[*]} == 'fast default' && ! ${groups[*]} ]]; then
        echo "tests/run.sh --all would add other RabbitMQ versions, clusters, chaos, sanitizers," \
            "packages, fuzzing, linters, benchmark guards and other compilers."
    fi
}

main "$@"
