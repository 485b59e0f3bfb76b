#!/usr/bin/env bash
# Runs a command with three nodes of its own, in $TASKWIRE_CLUSTER_DIR/n1 to n3. AMQP_URL lists them.
set -euo pipefail
broker=${TASKWIRE_SCENARIO_BROKER_SH:?}
folder=$(mktemp -d)

finish() {
    for node in n3 n2 n1; do "$broker" stop "$folder/$node" || true; done
    rm -rf --one-file-system "$folder"
}
trap finish EXIT

"$broker" start "$folder/n1"
urls=$("$broker" url "$folder/n1")
for node in n2 n3; do
    "$broker" start "$folder/$node" "$folder/n1"
    urls+=,$("$broker" url "$folder/$node")
done
TASKWIRE_CLUSTER_DIR=$folder AMQP_URL=$urls "$@"
