#!/bin/sh
# Runs a command with a SoftHSM token that holds the key of the certificate client.pem, and with a
# user of that certificate on the broker of TASKWIRE_BROKER_DIR.
# Usage: with_softhsm.sh COMMAND...
set -eu
broker_sh=$(dirname "$0")/../../support/broker.sh
folder=$(mktemp -d)
trap 'rm -rf "$folder"; "$broker_sh" ctl "$TASKWIRE_BROKER_DIR" delete_user taskwire-client' EXIT

mkdir "$folder/tokens"
echo "directories.tokendir = $folder/tokens" >"$folder/softhsm2.conf"
export SOFTHSM2_CONF="$folder/softhsm2.conf" PKCS11_MODULE_PATH=/usr/lib/softhsm/libsofthsm2.so
softhsm2-util --init-token --free --label taskwire --pin 1234 --so-pin 123456
softhsm2-util --import "$TASKWIRE_CERTIFICATES_DIR/client.key" --token taskwire --pin 1234 \
    --label client --id 01

"$broker_sh" ctl "$TASKWIRE_BROKER_DIR" add_user taskwire-client unused
"$broker_sh" ctl "$TASKWIRE_BROKER_DIR" set_permissions taskwire-client '.*' '.*' '.*'
"$@"
