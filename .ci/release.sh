#!/usr/bin/env bash
# Runs all that a release has to pass, and builds its packages. It publishes nothing.
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/support/steps.sh

# VERSION:COMMIT, the oldest first.
earlier_releases=(0.2.1:96ad1a8 0.3.0:53e62da 0.4.0:eb07a5e 0.5.0:5bfd1a2d 0.6.0:1ac890dd)

usage() {
    cat <<'END'
usage: .ci/release.sh [--dry-run | STEP...]

Runs all tests on the current commit, and writes the packages into build/packages. The logs are in
build/release-logs/COMMIT. Another run on the same commit skips the steps that have passed.

  --dry-run   only print the steps
  STEP        run only these steps. Steps with different build folders can run side by side, if
              each has two cores. vs-* use the program that tests builds, and upgrade the one that
              chaos builds.
END
}

for_each_step() { # for_each_step FUNCTION: calls FUNCTION NAME COMMAND...
    local group release
    "$1" quickstart env -u AMQP_URL tools/quickstart.sh
    "$1" tests tests/run.sh
    for group in $(tests/run.sh --list-groups); do
        "$1" "$group" tests/run.sh --group "$group"
    done
    "$1" tsan-default tests/run.sh --tsan
    "$1" clang sh -c 'cmake --preset clang -DTASKWIRE_UNITY_BUILD=ON -DTASKWIRE_UNITY_TESTS=ON \
               -DCMAKE_CXX_FLAGS_DEBUG=-O0 &&
               cmake --build --preset clang && ctest --preset clang -L fast --no-tests=error'
    for release in "${earlier_releases[@]}"; do
        "$1" "vs-${release%:*}" tests/everyday/run.py build/tests/tools/taskwire \
            --against "${release#*:}"
    done
    "$1" upgrade rolling_upgrade --tasks 10000000
    "$1" packages tools/package.sh --arm64
}

rolling_upgrade() { # rolling_upgrade OPTION...
    local release programs=()
    for release in "${earlier_releases[@]}"; do
        programs+=("$(tests/everyday/build_release.sh "${release#*:}")") || return
    done
    tests/chaos/upgrade.py "$@" tests/support/broker.sh "${programs[@]}" \
        build/tests-optimised/tools/taskwire
}

fail() {
    echo ".ci/release.sh: $*" >&2
    exit 1
}

require_unchanged_tree() {
    [[ $(git rev-parse HEAD) == "$commit" && ! $(git status --porcelain) ]] ||
        fail "the working tree differs from commit ${commit:0:8}; commit the changes, and start again"
}

check_preconditions() {
    require_unchanged_tree
    if ((EUID != 0)) || ! command -v micromamba >/dev/null; then
        fail "installing all RabbitMQ versions needs root and micromamba"
    fi
}

print_step() { printf '%-18s %s\n' "$1" "${*:2}"; }

run_step() { # run_step NAME COMMAND...
    local log=$logs/$1.log
    [[ " ${chosen_steps[*]:-$1} " == *" $1 "* ]] || return 0
    step "$1"
    if [[ -e $logs/$1.passed ]]; then
        step_done "passed earlier"
        return
    fi
    quietly "$log" "${@:2}"
    ! grep -F 'tests were skipped' "$log" >&2 || fail "a broker or toolchain is missing; see $log"
    require_unchanged_tree
    touch "$logs/$1.passed"
    step_done passed
}

print_name() { echo "$1"; }
print_if_missing() { [[ -e $logs/$1.passed ]] || printf ' %s' "$1"; }

case $* in
--dry-run) for_each_step print_step && exit ;;
-h | --help) usage && exit ;;
esac
chosen_steps=("$@")
for name in "$@"; do
    grep -qxF -- "$name" <<<"$(for_each_step print_name)" || { usage >&2 && exit 64; }
done
commit=$(git rev-parse HEAD)
logs=build/release-logs/$commit
check_preconditions
mkdir -p "$logs"
for_each_step run_step
missing_steps=$(for_each_step print_if_missing)
if [[ $missing_steps ]]; then
    echo "Commit ${commit:0:8} has yet to pass:$missing_steps"
elif grep -q '^[^#]' tests/everyday/known-failures; then
    fail "all steps have passed, but tests/everyday/known-failures has entries; fix them first"
else
    echo "Commit ${commit:0:8} has passed. Read $logs/vs-*.log before you tag it."
fi
