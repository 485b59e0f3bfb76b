#!/usr/bin/env bash
# Runs the work-queue tutorial: tasks go through RabbitMQ to two workers, and one worker is killed
# in the middle of a task. Finished tasks are counted outside of taskwire.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
. "$root/tests/support/steps.sh"

usage() {
    cat <<'END'
usage: tools/quickstart.sh [--tools DIR]

Installs what is missing (Debian packages), builds the tools and runs 20 tasks through a private
RabbitMQ, which is gone afterwards. One of two workers is killed with SIGKILL in the middle of a
task. Exits 0 only if all 20 tasks were confirmed and done.

  --tools DIR   use the taskwire in DIR instead of building it

environment:
  AMQP_URL      use this broker instead of a private one
END
}

build=$root/build/quickstart
tasks=20
deadline_s=60
tools='' temp='' queue='' own_broker='' build_pid='' victim='' victim_task='' victim_id=''
declare -A worker_pids=()

fail() {
    if [[ -t 1 ]]; then printf '\n'; fi
    tail -v -n 20 "$temp"/*.log >&2 2>/dev/null || true
    echo "quickstart: $*" >&2
    exit 1
}

# A private broker ends with its queues; on another one amqp-tools, if installed, delete ours.
remove_queue() {
    local name url=${AMQP_URL/%\///%2f} # a bare slash means the vhost "" to these tools
    amqp-delete-queue -u "$url" -q "$queue" >/dev/null 2>&1 || echo "queue $queue is left behind"
    for name in failed retry.{1000,10000,60000,600000,3600000}; do
        amqp-delete-queue -u "$url" -q "$queue.$name" >/dev/null 2>&1 || true
    done
}

clean_up() {
    trap '' INT TERM
    if [[ $build_pid ]]; then kill "$build_pid" 2>/dev/null || true; fi
    if ((${#worker_pids[@]} > 0)); then
        kill -KILL "${worker_pids[@]}" 2>/dev/null || true
        wait "${worker_pids[@]}" 2>/dev/null || true
    fi
    if [[ $own_broker ]]; then
        "$root/tests/support/broker.sh" stop "$temp/broker" || true
    elif [[ $queue ]]; then
        remove_queue
    fi
    if [[ $temp ]]; then rm -rf "$temp"; fi
}

# The build runs in the background while RabbitMQ is installed and started.
start_build() {
    [[ ! $tools ]] || return 0
    step packages
    "$root/tests/support/packages.sh" build
    mkdir -p "$build"
    # Sources that compile as one read their headers once, which saves most of the time. Twenty
    # tasks need no optimisation, which would take longer than they do.
    quietly "$build/build.log" cmake -S "$root" -B "$build" -G Ninja -DCMAKE_BUILD_TYPE=Debug \
        '-DCMAKE_CXX_FLAGS_DEBUG=-O0 -DNDEBUG' \
        -DTASKWIRE_BUILD_TESTS=OFF -DTASKWIRE_BUILD_EXAMPLES=OFF -DTASKWIRE_INSTALL=OFF \
        -DTASKWIRE_PROGRAM_ONLY=ON -DTASKWIRE_UNITY_BUILD=ON
    NINJA_STATUS='[%f/%t] ' ninja -C "$build" taskwire-cli </dev/null >"$build/build.log" 2>&1 &
    build_pid=$!
    step_done "the libraries are installed, and the build has started"
}

finish_build() {
    [[ $build_pid ]] || return 0
    local status=0
    step build
    follow_build "$build_pid" "$build/build.log"
    wait "$build_pid" || status=$?
    build_pid=''
    if ((status != 0)); then
        tail -n 60 "$build/build.log" >&2
        fail "the build failed (whole log: $build/build.log)"
    fi
    tools=$build/tools
    step_done "taskwire in ${tools#"$root"/}"
}

start_broker() {
    queue=quickstart
    if [[ ${AMQP_URL:-} ]]; then
        queue=taskwire.quickstart.$(date +%s).$$
        return 0
    fi
    step broker
    "$root/tests/support/packages.sh" broker
    own_broker=yes
    "$root/tests/support/broker.sh" start "$temp/broker"
    AMQP_URL=$("$root/tests/support/broker.sh" url "$temp/broker")
    export AMQP_URL
    local place=${AMQP_URL##*@}
    step_done "a private RabbitMQ at ${place%/}"
}

# The work of one task: its body is "task NUMBER DOTS", each dot a tenth of a second. It writes its
# steps to the ledger, so that the count does not depend on taskwire's own output.
write_work_script() {
    cat >"$temp/work.sh" <<'END'
#!/bin/sh
# usage: work.sh WORKER LEDGER
read -r _ number dots
echo "start $1 $number $TASK_ID $TASK_REDELIVERED" >>"$2"
sleep "$((${#dots} / 10)).$((${#dots} % 10))"
echo "done $1 $number $TASK_ID $TASK_REDELIVERED" >>"$2"
END
    chmod +x "$temp/work.sh"
    : >"$temp/ledger"
}

start_worker() { # start_worker NAME
    "$tools/taskwire" worker "$queue" -- "$temp/work.sh" "$1" "$temp/ledger" \
        </dev/null >"$temp/worker-$1.log" 2>&1 &
    worker_pids[$1]=$!
}

publish() {
    local number
    local -a bodies=()
    for ((number = 1; number <= tasks; ++number)); do
        # The odd ones are heavy: if RabbitMQ dealt tasks out in turn, one worker would get them
        # all.
        bodies+=("task $number $( ((number % 2)) && echo ...... || echo .)")
    done
    "$tools/taskwire" producer --create --print id "$queue" "${bodies[@]}" \
        </dev/null >"$temp/confirmed" 2>"$temp/producer.log" || fail "the producer exited with status $?"
}

# Waits until the ledger shows that both workers have done a task and one has begun a heavy one.
kill_one_worker() {
    local event worker number id _ tail_pid
    local -A did=()
    exec 3< <(exec tail -n +1 -s 0.05 -f "$temp/ledger")
    tail_pid=$!
    while read -t "$deadline_s" -r -u 3 event worker number id _; do
        if [[ $event == 'done' ]]; then
            did[$worker]=yes
        elif ((${#did[@]} == 2 && number % 2 == 1)); then
            victim=$worker victim_task=$number victim_id=$id
            kill -KILL "${worker_pids[$worker]}"
            break
        fi
    done
    kill "$tail_pid"
    exec 3<&-
    [[ $victim ]] || fail "no worker started its second task within $deadline_s s"
    wait "${worker_pids[$victim]}" 2>/dev/null || true
    unset "worker_pids[$victim]"
}

count_done() { sed -n 's/^done [^ ]* [^ ]* \([^ ]*\).*/\1/p' "$temp/ledger" | sort -u | wc -l; }

# Gives up when the ledger no longer grows; only the count decides.
await_all_done() {
    local count last=-1 deadline=0
    while count=$(count_done) && ((count < tasks)); do
        if ((count != last)); then
            last=$count deadline=$((SECONDS + 15))
        fi
        ((SECONDS < deadline)) || return 0
        sleep 0.05
    done
}

# After TERM a worker finishes, acknowledges and exits with 0; any other status is a failure.
drain_workers() {
    local name
    kill -TERM "${worker_pids[@]}"
    for name in "${!worker_pids[@]}"; do
        wait "${worker_pids[$name]}" || fail "worker $name exited with status $?"
        unset "worker_pids[$name]"
    done
}

print_table() {
    awk -v victim="$victim" -v victim_task="$victim_task" '
        $1 == "start" {
            again = ($5 != "" && $5 != "0" && $5 != "false")
            key = $2 SUBSEP again
            line[key] = line[key] " " $3
            names[$2] = 1
        }
        END {
            printf "\n  %-8s %-38s %s\n", "worker", "tasks started, first delivery", "redelivered"
            for (i = 65; i <= 67; ++i) {
                name = sprintf("%c", i)
                if (!(name in names)) continue
                note = name == victim ? "killed in task " victim_task : ""
                row = sprintf("  %-8s %-38s %s%s", name, substr(line[name, 0], 2),
                    substr(line[name, 1], 2), note)
                sub(/ +$/, "", row)
                print row
            }
            printf "\n"
        }' "$temp/ledger"
}

# The verdict: every id that the producer printed as confirmed must have a "done" in the ledger.
judge() {
    local confirmed finished lost
    sort -u "$temp/confirmed" >"$temp/confirmed.ids"
    sed -n 's/^done [^ ]* [^ ]* \([^ ]*\).*/\1/p' "$temp/ledger" | sort -u >"$temp/done.ids"
    confirmed=$(wc -l <"$temp/confirmed.ids")
    finished=$(comm -12 "$temp/confirmed.ids" "$temp/done.ids" | wc -l)
    lost=$(comm -23 "$temp/confirmed.ids" "$temp/done.ids" | wc -l)
    echo "$confirmed confirmed, $finished done, $lost lost"
    ((confirmed == tasks && finished == tasks && lost == 0)) || exit 1
    grep -qE "^done [^ ]+ $victim_task $victim_id (1|true|yes)$" "$temp/ledger" ||
        fail "task $victim_task, cut off by the kill, came again without the redelivered flag"
}

main() {
    while (($# > 0)); do
        case $1 in
        --tools)
            [[ -x ${2:-}/taskwire ]] ||
                { echo "quickstart: --tools needs a folder that contains taskwire" >&2 && exit 64; }
            tools=$(cd "$2" && pwd) && shift 2
            ;;
        -h | --help) usage && return ;;
        *) usage >&2 && exit 64 ;;
        esac
    done
    [[ $tools ]] || "$root/tests/support/toolchain.sh"
    temp=$(mktemp -d)
    trap clean_up EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM
    echo "taskwire: $tasks tasks, two workers, one of them killed in the middle of a task"
    start_build
    start_broker
    finish_build
    write_work_script
    step publish
    publish
    start_worker A
    start_worker B
    step_done "$(wc -l <"$temp/confirmed") tasks confirmed, workers A and B are running"
    step 'kill -9'
    kill_one_worker
    start_worker C
    step_done "worker $victim, in the middle of task $victim_task; C takes its place"
    step work
    await_all_done
    drain_workers
    step_done "$(count_done) done, the workers have shut down gracefully"
    print_table
    judge
}

main "$@"
