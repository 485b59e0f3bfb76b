#!/usr/bin/env bash
# Runs a test on one RabbitMQ version, or exits with 77 and says why not.
# Usage: on_version.sh VERSION always|long COMMAND...
set -euo pipefail
version=$1 run_kind=$2
shift 2

skip() {
    echo "skipped: $*"
    exit 77
}

[[ $run_kind != long || ${TASKWIRE_TEST_LONG:-} == 1 ]] ||
    skip "on RabbitMQ $version this test runs only with --long"
[[ ! ${TASKWIRE_BROKER_ROOT:-} || -e $TASKWIRE_BROKER_ROOT/made ]] ||
    skip "RabbitMQ $version is not installed; the test broker-install@$version says why"
exec "$@"
