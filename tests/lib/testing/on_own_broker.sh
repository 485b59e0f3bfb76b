#!/usr/bin/env bash
# Runs a command with AMQP_URL and TASKWIRE_BROKER_DIR set to a RabbitMQ that it may disturb.
# Usage: on_own_broker.sh COMMAND...
set -eu
support=$(dirname "$0")/../../support
TASKWIRE_BROKER_DIR=$(mktemp -d)
export TASKWIRE_BROKER_DIR
trap '"$support/broker.sh" stop "$TASKWIRE_BROKER_DIR" && rm -rf "$TASKWIRE_BROKER_DIR"' EXIT
"$support/broker.sh" start "$TASKWIRE_BROKER_DIR"
"$support/on_broker.sh" url "$@"
