#!/usr/bin/env bash
# A RabbitMQ version that no Debian suite has, for tests: a conda environment in a folder.
# broker.sh runs nodes from it (TASKWIRE_BROKER_ROOT). It needs no root.
set -euo pipefail

usage() {
    cat <<'END'
usage: rabbitmq_conda.sh VERSION DIR

Installs rabbitmq-server VERSION from conda-forge into DIR with micromamba; later calls find it
there. Exits with 77, and says why, if micromamba is missing or the installation fails.
END
}

skip() {
    echo "no RabbitMQ $version from conda-forge: $*"
    exit 77
}

case ${1:-} in -h | --help) usage && exit ;; esac
[[ ${2:-} ]] || { usage >&2 && exit 64; }
version=$1 root=$(realpath -m "$2")
[[ ! -e $root/made ]] || exit 0
command -v micromamba >/dev/null || skip "micromamba is not installed"
mkdir -p "$(dirname "$root")"
timeout 600 micromamba create --yes --quiet --prefix "$root" --override-channels \
    --channel conda-forge "rabbitmq-server=$version" >"$root.log" 2>&1 </dev/null ||
    skip "micromamba failed: $(tail -n 3 "$root.log")"
: >"$root/made"
