#!/usr/bin/env bash
# Runs a command in a root of rabbitmq_root.sh, which sees this source tree under the same path.
# Usage: unshare -m in_root.sh ROOT COMMAND...
set -euo pipefail

source=$(realpath "$(dirname "$0")/../..")
mkdir -p "$1$source"
mount --bind "$source" "$1$source"
mount -t proc proc "$1/proc"
mount --rbind /dev "$1/dev"
folder=$(pwd -P)
[[ $folder/ == "$source"/* ]] || folder=/
exec chroot "$1" env -C "$folder" -u TMPDIR LC_ALL=C.UTF-8 "${@:2}"
