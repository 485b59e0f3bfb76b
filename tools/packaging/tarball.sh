#!/usr/bin/env bash
# Packs the static program of a build folder with its manual, completions and unit.
# Usage: tarball.sh BUILD ARCHITECTURE OUTPUT_FOLDER [SITE_FOLDER]
set -euo pipefail
build=$1
name=taskwire-$(sed -n 's/^CMAKE_PROJECT_VERSION:STATIC=//p' "$build/CMakeCache.txt")-linux-$2
stage=$(mktemp -d)
trap 'rm -r "$stage"' EXIT

cmake --build "$build" --target static
cmake --install "$build" --component tools --prefix "$stage/$name"
cp "$build"/tools/static/taskwire "$stage/$name/bin"
"$(dirname "$0")/licences.sh" "$stage/$name/share/doc/taskwire" libasio-dev libcli11-dev \
    libhttp-parser-dev libutfcpp-dev nlohmann-json3-dev libssl-dev libc6 libstdc++6
if (($# > 3)); then
    cp -r "$4" "$stage/$name/share/doc/taskwire/html"
    "$(dirname "$0")/licences.sh" "$stage/$name/share/doc/taskwire" furo sphinx-common \
        python3-pygments
fi
tar -C "$stage" --sort=name --owner=0 --group=0 --mode=u=rwX,go=rX -czf "$3/$name.tar.gz" "$name"
