#!/usr/bin/env bash
# Runs a test on another RabbitMQ version, or exits with 77 and says why not.
# Usage: on_version.sh VERSION always|rotated|long COMMAND...
set -euo pipefail
version=$1 when=$2
shift 2

skip() {
    echo "skipped: $*"
    exit 77
}

if [[ ${TASKWIRE_TEST_LONG:-} != 1 ]]; then
    [[ $when != long ]] || skip "on RabbitMQ $version this test runs only with --long"
    [[ $when != rotated || ${TASKWIRE_TEST_BROKER:-} == "$version" ]] ||
        skip "RabbitMQ $version runs only with --long or TASKWIRE_TEST_BROKER=$version"
fi
[[ ! ${TASKWIRE_BROKER_ROOT:-} || -e $TASKWIRE_BROKER_ROOT/made ]] ||
    skip "RabbitMQ $version is not installed; the test broker-$version-root says why"
exec "$@"
