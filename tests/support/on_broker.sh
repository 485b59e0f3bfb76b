#!/bin/sh
# Runs a command with AMQP_URL set to the broker of TASKWIRE_BROKER_DIR.
# Usage: on_broker.sh url|tls-url COMMAND...
set -eu
AMQP_URL=$("$(dirname "$0")/broker.sh" "$1" "$TASKWIRE_BROKER_DIR")
export AMQP_URL
shift
exec "$@"
