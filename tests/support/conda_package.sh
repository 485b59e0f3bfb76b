#!/usr/bin/env bash
# A package that Debian 12 lacks, for tests: a conda environment in a folder. It needs no root.
# broker.sh runs nodes from one with rabbitmq-server (TASKWIRE_BROKER_ROOT).
set -euo pipefail

usage() {
    cat <<'END'
usage: conda_package.sh NAME=VERSION DIR

Installs the package from conda-forge into DIR with micromamba; later calls find it
there. Exits with 77, and says why, if micromamba is missing or the installation fails.
END
}

skip() {
    echo "no $package from conda-forge: $*"
    exit 77
}

case ${1:-} in -h | --help) usage && exit ;; esac
[[ ${2:-} ]] || { usage >&2 && exit 64; }
package=$1 root=$(realpath -m "$2")
[[ ! -e $root/made ]] || exit 0
command -v micromamba >/dev/null || skip "micromamba is not installed"
mkdir -p "$(dirname "$root")"
timeout 600 micromamba create --yes --quiet --prefix "$root" --override-channels \
    --channel conda-forge "$package" >"$root.log" 2>&1 </dev/null ||
    skip "micromamba failed: $(tail -n 3 "$root.log")"
: >"$root/made"
