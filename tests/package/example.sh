#!/bin/sh
# Runs a build of lib/examples/submit_tasks.cpp with a worker, on the broker of $AMQP_URL.
# Usage: example.sh EXAMPLE TASKWIRE
set -eu
queue=example-$(cat /proc/sys/kernel/random/uuid)
"$2" producer -q --create "$queue" </dev/null
"$2" worker -q --reply --once --max-time 2m "$queue" echo hello {} &
output=$("$1" "$queue" world)
wait $!
"$2" delete --yes "$queue"
echo "$output" | grep -x 'hello world'
