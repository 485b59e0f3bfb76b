#!/usr/bin/env bash
# Builds the benchmarks like the packages, and prints the tables of README.md.
set -euo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
. "$root/tests/support/steps.sh"
. "$root/tests/support/builds.sh"
bench=$root/tests/bench
build=$root/$(folder_of optimised)

step packages
"$root/tests/support/packages.sh" build extra-tests peers
step_done "everything is installed"
step build
configure optimised -DTASKWIRE_EXTRA_TESTS=ON
compile optimised taskwire-cli taskwire_bench_{blocking,client,loop,rabbitmqc,sink}
quietly "$build/build.log" ctest --test-dir "$build" -R '^broker-install@4.3$'
step_done "${build#"$root"/}"

TASKWIRE_BROKER_ROOT=$root/build/rabbitmq/4.3 "$bench/figures.py" "$build" "$@"
TASKWIRE_BROKER_ROOT=$root/build/rabbitmq/4.3 "$bench/paths.py" rates "$build/tools/taskwire"
"$bench/handlers.py" "$build/tools/taskwire" classic --rounds 5 --count 12000
"$bench/results.py" "$build/tools/taskwire" parallel --rounds 3
