#!/usr/bin/env bash
# Installs, builds and runs the tests, on a fresh machine or a used one.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
. "$root/tests/support/steps.sh"
. "$root/tests/support/builds.sh"

# The groups of the extra tier. CI always runs the first list, and one line of the second.
constant_groups=(core rabbitmq-4.3 tsan)
rotation=(
    'rabbitmq-4.3-slow'
    'asan'
    'rabbitmq-4.0 fuzz'
    'release'
    'rabbitmq-3.10'
    'rabbitmq-4.3-slow'
    'chaos'
    'rabbitmq-4.2'
    'matrix'
    'rabbitmq-3.13'
)
mapfile -t all_groups < <(xargs -n 1 <<<"${constant_groups[*]} ${rotation[*]}" | awk '!seen[$0]++')
broker_versions=(3.10 3.13 4.0 4.2 4.3)

usage() {
    cat <<END
usage: tests/run.sh [--fast|--all|--extra|--group NAME|--rotation N] [OPTION...] [CTEST-OPTION...]
       tests/run.sh [OPTION...] TEST [CASE] [-- ARGUMENT...]

Checks the compiler and CMake, installs the Debian packages that are missing, builds with warnings
as errors, and runs the tests.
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
  TEST          only this test, of any tier: a C++ or Python file, or a name in ctest
  CASE          only this doctest case or suite, or this Python class or method; * matches any text
  ARGUMENT      goes to the test's program or script

Options:
  --broker VERSION
                run TEST or the default tier on this RabbitMQ: ${broker_versions[*]}
  --asan        build with the address and undefined-behaviour sanitizers
  --tsan        build with the thread sanitizer
  --long        longer fuzzing, simulation and fault runs, with the extra tier on an optimised
                build; implies --all unless you choose the tests
  --record      without a TEST: write the times of the tests that pass into tests/times.txt

Without a TEST, other options go to ctest: tests/run.sh --fast -R proto
END
}

tiers=() groups=() test_and_case=() test_arguments=() ctest_options=()
sanitizer='' broker_version='' records_times='' reruns_failed='' has_run='' tested_build=''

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

set_broker() { # set_broker VERSION
    is_in "$1" "${broker_versions[@]}" || refuse "--broker needs one of: ${broker_versions[*]}"
    broker_version=$1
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
        --broker) set_broker "${2:-}" && shift ;;
        --broker=*) set_broker "${1#*=}" ;;
        --record) records_times=yes ;;
        --rerun-failed) reruns_failed=yes ;;
        --asan | --tsan) sanitizer=${1#--} ;;
        --long) export TASKWIRE_TEST_LONG=1 ;;
        --list-groups) printf '%s\n' "${all_groups[@]}" && exit ;;
        -h | --help) usage && exit ;;
        --) test_arguments=("${@:2}") && break ;;
        -*) ctest_options+=("$1") ;;
        *) if ((${#ctest_options[@]} > 0)); then ctest_options+=("$1"); else test_and_case+=("$1"); fi ;;
        esac
        shift
    done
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

install_packages() { # install_packages LABEL...
    local label sets=(build fast-tests)
    for label in "$@"; do
        case $label in
        fast) ;;
        default) sets+=(broker default-tests) ;;
        *) sets+=(broker extra-tests packaging fuzz) ;;
        esac
    done
    ! is_in release "$@" || sets+=(recipes)
    ! is_in matrix "$@" || sets+=(matrix)
    [[ ! $broker_version ]] || sets+=(other-brokers)
    step packages
    "$root/tests/support/packages.sh" "${sets[@]}"
    step_done "everything is installed"
}

# The build in which a tier or a group runs.
build_of() { # build_of LABEL
    case $1:${TASKWIRE_TEST_LONG:-} in
    fast:* | default:*) echo unoptimised ;;
    asan:* | tsan:*) echo "$1" ;;
    release:* | chaos:* | *:1) echo optimised ;;
    *) echo unoptimised ;;
    esac
}

configure_tests() { # configure_tests BUILD [LABEL...]
    local extra=ON
    ! is_in fast "${@:2}" || extra=OFF
    configure "$1" -DTASKWIRE_EXTRA_TESTS="$extra" -DTASKWIRE_TEST_BROKER="$broker_version"
}

# A regular expression for the tests that have failed last. ctest's own --rerun-failed ignores labels,
# and takes tests by their numbers, which differ with and without the extra tier.
failed_tests() { # failed_tests BUILD
    local log
    log=$root/$(folder_of "$1")/Testing/Temporary/LastTestsFailed.log
    echo "^($([[ ! -e $log ]] || cut -d: -f2- "$log" | sed 's/$/|/' | tr -d '\n')-)\$"
}

ctest_in() { # ctest_in BUILD LABEL-REGEX CTEST-OPTION...
    local cores shares=5 selection=(-L "^($2)\$")
    [[ ! $reruns_failed ]] || selection+=(-R "$(failed_tests "$1")")
    # schedule.cmake gives each test its share. Beyond four cores the shared broker is the limit.
    cores=$(nproc)
    ((cores <= 4)) || cores=4
    [[ $2 != *default ]] || shares=7 # it mostly waits, and no build runs in the background
    ctest --test-dir "$root/$(folder_of "$1")" "${selection[@]}" -j $((shares * cores)) \
        "${@:3}" "${ctest_options[@]}"
}

# When ctest is interrupted or stops at a failure, it does not run the tests that stop the brokers.
clean_up() {
    local folder
    stop_background_builds
    [[ $tested_build ]] || return 0
    for folder in "$root/$(folder_of "$tested_build")"/broker*/; do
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
    local build=${sanitizer:-$1} labels=("${@:2}") regex report status=0
    ((${#labels[@]} > 0)) || return 0
    regex=$(IFS='|' && echo "${labels[*]}")
    step build
    [[ $build == unoptimised ]] || await_background_builds
    configure_tests "$build" "${labels[@]}"
    # Options such as -R may select no test here, but some in the next build.
    if [[ $(ctest_in "$build" "$regex" -N 2>&1) == *'Total Tests: 0' ]]; then
        step_done "$(folder_of "$build") has no selected test"
        return
    fi
    compile "$build" "${labels[@]/#/tests-}"
    step_done "$(folder_of "$build"), no warnings"
    tested_build=$build
    report=$root/$(folder_of "$build")/report.xml
    rm -f "$report"
    ctest_in "$build" "$regex" --output-on-failure --no-tests=error --output-junit "$report" || status=$?
    if [[ $records_times && -e $report ]]; then python3 "$root/tests/support/record_times.py" "$report"; fi
    ((status == 0)) || exit "$status"
    tested_build='' has_run=yes
    warn_of_missing_versions "$build"
}

# Prints the labels of the chosen groups that run in this build.
labels_in() { # labels_in BUILD
    local group
    for group in "${groups[@]}"; do
        [[ $(build_of "$group") == "$1" ]] || continue
        case $group in
        asan) printf '%s\n' fast main ;;
        release) printf '%s\n' release main ;;
        *) echo "$group" ;;
        esac
    done
}

run_groups() {
    local build labels later_builds=(tsan optimised asan)
    # The suites of the first build leave a third of the CPU time idle, which the later builds use.
    if [[ $(labels_in unoptimised) && ! $sanitizer$reruns_failed${ctest_options[*]} ]]; then
        for build in "${later_builds[@]}"; do
            mapfile -t labels < <(labels_in "$build")
            ((${#labels[@]} > 0)) || continue
            configure_tests "$build" "${labels[@]}"
            compile_in_background "$build" "${labels[@]/#/tests-}"
        done
    fi
    for build in unoptimised "${later_builds[@]}"; do
        mapfile -t labels < <(labels_in "$build")
        run_tests "$build" "${labels[@]}"
    done
}

run_single_test() { # run_single_test TEST [CASE]
    local script=(/usr/bin/python3 "$root/tests/support/single_test.py")
    local configured=${sanitizer:-unoptimised} build label programs
    (($# <= 2)) || refuse "give one TEST and at most one CASE; quote a CASE that has spaces"
    [[ ! ${ctest_options[*]} ]] || refuse "unknown option '${ctest_options[0]}'; a TEST's own options follow --"
    [[ ! ${tiers[*]}${groups[*]}$records_times$reruns_failed ]] ||
        refuse "'$1' selects one test, which takes only --broker, --asan, --tsan and --long"
    [[ $1 != *@* || -e $1 ]] || refuse "write --broker ${1#*@} ${1%@*}"
    "$root/tests/support/packages.sh" build fast-tests test-libraries
    configure_tests "$configured"
    if ! label=$("${script[@]}" label "$root/$(folder_of "$configured")" "$1" '' 2>/dev/null); then
        configured=optimised # benchmark guards and packages exist only there
        configure_tests "$configured"
        label=$("${script[@]}" label "$root/$(folder_of "$configured")" "$1" '')
    fi
    install_packages "$label"
    build=${sanitizer:-$(build_of "$label")}
    step build
    [[ $build == "$configured" ]] || configure_tests "$build"
    programs=$("${script[@]}" programs "$root/$(folder_of "$build")" "$1" '')
    # shellcheck disable=SC2086 # a list of targets
    compile "$build" $programs
    step_done "$(folder_of "$build"), no warnings"
    exec "${script[@]}" run "$root/$(folder_of "$build")" "$1" "${2:-}" \
        "${test_arguments[@]}"
}

run_tiers_and_groups() {
    if ((${#tiers[@]} + ${#groups[@]} == 0)); then
        tiers=(fast default)
        [[ ${TASKWIRE_TEST_LONG:-} != 1 || $broker_version ]] || groups=("${all_groups[@]}")
    fi
    [[ ! ${test_arguments[*]} ]] || refuse "the arguments after -- need a TEST"
    [[ ! $broker_version || ! ${groups[*]} ]] ||
        refuse "a group has its own RabbitMQ versions; --broker is for a TEST or the default tier"
    install_packages "${tiers[@]}" "${groups[@]}"
    check_ctest_options
    trap clean_up EXIT
    run_tests unoptimised "${tiers[@]}"
    run_groups
    [[ $has_run ]] || refuse "the options select no test in:" "${tiers[@]}" "${groups[@]}"
    if [[ ${tiers[*]} == 'fast default' && ! ${groups[*]} ]]; then
        echo "tests/run.sh --all would add other RabbitMQ versions, clusters, chaos, sanitizers," \
            "packages, fuzzing, linters, benchmark guards and other compilers."
    fi
}

parse_options "$@"
"$root/tests/support/toolchain.sh"
if ((${#test_and_case[@]} > 0)); then run_single_test "${test_and_case[@]}"; else run_tiers_and_groups; fi
