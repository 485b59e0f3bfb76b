#!/usr/bin/env bash
# Runs all that a release has to pass, and builds its packages. It publishes nothing.
set -euo pipefail
cd "$(dirname "$0")/.."
. tests/support/steps.sh

previous_release=$(<.ci/previous-release)

# The suites that differ most between RabbitMQ versions, after the probes and the contract suite.
older_brokers=(3.10 3.13 4.0 4.2)
older_broker_suites=(
    broker.facts broker.facts-configured contract.asio contract.blocking contract.loop contract.lives
    broker.consume broker.handler broker.hosted broker.publish broker.recovery
    tools.broker-channel_and_queue_limits tools.broker-permissions tools.failed-list_retry_remove
    tools.move-between_queues tools.peek-side_effects tools.producer-publishing
    tools.status-counts_and_workers tools.topology-compare_print_prune
    tools.worker-delays_and_priorities tools.worker-retries
)

# Another standard library, another Asio, 32 bits, big-endian, and another system.
matrix_rows=(libcxx boost-asio arm32 s390x windows)

# These mostly wait, so each runs beside the next step, which must use another build folder.
waiting_steps=(lease)

usage() {
    cat <<'END'
usage: .ci/release.sh [--full] [--dry-run | STEP...]

Runs the release's tests on the current commit, and writes the packages into build/packages. The logs
are in build/release-logs/COMMIT. Another run on the same commit skips the steps that have passed.

  --full      add all suites on the older brokers, all rows of the matrix, and an upgrade with ten
              million tasks
  --dry-run   only print the steps
  STEP        run only these steps. Steps with different build folders can run side by side, if
              each has two cores. vs-previous uses the program that tests builds, and *upgrade the
              one that chaos builds.
END
}

for_each_step() { # for_each_step FUNCTION: calls FUNCTION NAME COMMAND...
    local group
    "$1" quickstart env -u AMQP_URL tools/quickstart.sh
    "$1" tests tests/run.sh
    for group in $(tests/run.sh --list-groups); do
        has_own_step "$group" || "$1" "$group" tests/run.sh --group "$group"
    done
    "$1" analyzer tests/checks/tidy/lint.py --analyze
    "$1" older-brokers test_older_brokers
    "$1" lives tests/run.sh --broker 4.3 --long contract.lives
    "$1" fuzz sh -c 'tests/support/packages.sh build fuzz && fuzz/run.sh all 120'
    "$1" matrix tests/package/platforms/matrix.py "${matrix_rows[@]}"
    "$1" tsan-default tests/run.sh --tsan
    "$1" lease tests/run.sh --long tools.worker-consumer_timeout Minutes
    "$1" clang sh -c 'cmake --preset clang -DTASKWIRE_UNITY_BUILD=ON -DTASKWIRE_UNITY_TESTS=ON \
               -DCMAKE_CXX_FLAGS_DEBUG=-O0 &&
               cmake --build --preset clang && ctest --preset clang -L fast --no-tests=error'
    "$1" mutations python3 tests/checks/mutations/mutate.py . build/mutations \
        --sample 10 --seed "$previous_release" proto/ lib/ tools/
    "$1" vs-previous tests/everyday/run.py build/tests/tools/taskwire --against "$previous_release"
    "$1" upgrade rolling_upgrade --tasks 200000
    "$1" packages tools/package.sh --arm64
    [[ $is_full ]] || return 0
    for group in "${older_brokers[@]/#/rabbitmq-}" matrix; do
        "$1" "full-$group" tests/run.sh --group "$group"
    done
    "$1" full-upgrade rolling_upgrade --tasks 10000000
}

has_word() { [[ " ${*:2} " == *" $1 "* ]]; } # has_word WORD LIST...

# True for the groups that a step of their own replaces.
has_own_step() { has_word "$1" "${older_brokers[@]/#/rabbitmq-}" fuzz matrix; }

# The tests on Debian 12's own RabbitMQ have no version in their names, and the step `tests` has run
# those of the default tier.
test_older_brokers() {
    local suite version
    tests/run.sh "${older_brokers[@]/#/--group=rabbitmq-}" \
        -R "^($(IFS='|' && echo "${older_broker_suites[*]}"))(@|\$)" || return
    for suite in "${older_broker_suites[@]}"; do
        for version in "${older_brokers[@]:1}"; do
            grep -qF "name=\"$suite@$version\"" build/tests/report.xml ||
                { echo "there is no test $suite@$version; correct older_broker_suites" && return 1; }
        done
    done
}

rolling_upgrade() { # rolling_upgrade OPTION...
    local previous
    previous=$(tests/everyday/build_release.sh "$previous_release") || return
    tests/chaos/upgrade.py "$@" tests/support/broker.sh "$previous" build/tests-optimised/tools/taskwire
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
    tests/support/toolchain.sh
    (($(node -p 'parseInt(process.versions.node)') >= 26)) ||
        fail "a release is tested with Node.js 26 or newer; conda-forge has it"
}

print_step() { printf '%-18s %s\n' "$1" "${*:2}"; }

run_step() { # run_step NAME COMMAND...
    local log=$logs/$1.log
    step "$1"
    quietly "$log" "${@:2}"
    ! grep -F 'tests were skipped' "$log" >&2 || fail "a broker or toolchain is missing; see $log"
    require_unchanged_tree
    echo $((($(now_ms) - step_start) / 1000)) >"$logs/$1.passed"
    step_done passed
}

start_step() { # start_step NAME COMMAND...
    has_word "$1" "${chosen_steps[@]:-$1}" || return 0
    if [[ -e $logs/$1.passed ]]; then
        step "$1"
        step_done "passed earlier, in $(<"$logs/$1.passed") s"
    elif has_word "$1" "${waiting_steps[@]}"; then
        run_step "$@" &
        waiting_pid=$!
    else
        run_step "$@"
        await_waiting_step
    fi
}

await_waiting_step() {
    local pid=$waiting_pid
    waiting_pid=''
    [[ ! $pid ]] || wait "$pid"
}

print_name() { echo "$1"; }
print_if_missing() { [[ -e $logs/$1.passed ]] || printf ' %s' "$1"; }

is_full='' waiting_pid=''
if [[ ${1:-} == --full ]]; then is_full=yes && shift; fi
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
trap await_waiting_step EXIT # after a failure too, so that its brokers end before the next run
for_each_step start_step
await_waiting_step
missing_steps=$(for_each_step print_if_missing)
if [[ $missing_steps ]]; then
    echo "Commit ${commit:0:8} has yet to pass:$missing_steps"
elif grep -q '^[^#]' tests/everyday/known-failures; then
    fail "all steps have passed, but tests/everyday/known-failures has entries; fix them first"
else
    echo "Commit ${commit:0:8} has passed. Read $logs/vs-previous.log before you tag it."
fi
