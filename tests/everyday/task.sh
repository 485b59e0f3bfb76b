#!/bin/sh
# The command of every worker. It reports each attempt to the named pipe `events`, and prints
# `result-NAME`. The body of a task is its name, which says what the task does.
# Usage: task.sh stdin | handler | name NAME

attempt() { # attempt NAME
    echo "start $WORKER_NUMBER $1 ${TASK_ATTEMPT:-1} ${TASK_REDELIVERED:-0} ${TASK_BATCH_SIZE:-1}" >events
    status=0
    case $1 in *held*) read -r _ <"$1.gate" ;; esac
    case $1 in
    *flaky*) [ "$TASK_ATTEMPT" != 1 ] || status=1 ;;
    *broken*) [ -e fixed ] || status=65 ;;
    esac
    echo "result-$1"
    echo "end $WORKER_NUMBER $1 $status" >events
    return $status
}

case $1 in
stdin) while read -r name || [ "$name" ]; do attempt "$name" || exit; done ;;
handler) while read -r ticket name; do attempt "$name"; echo "task-done $ticket $?"; done ;;
name) attempt "$2" ;;
esac
