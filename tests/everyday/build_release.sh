#!/usr/bin/env bash
# Builds the program `taskwire` of a commit, and prints its path. The program is kept in
# build/releases, so each commit is built once. It is optimised for the rolling upgrade's load.
# Usage: build_release.sh REVISION
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)

fail() {
    echo "build_release.sh: $*" >&2
    exit 2
}

commit=$(git -C "$root" rev-parse --quiet --verify "${1:?give a revision}^{commit}") ||
    fail "'$1' is neither a file nor a commit; a shallow clone needs 'git fetch --unshallow'"
folder=$root/build/releases/$commit
if [[ ! -x $folder/taskwire ]]; then
    echo "building $1 in $folder" >&2
    "$root/tests/support/packages.sh" -- libfmt-dev # releases up to 0.8.0 need it
    mkdir -p "$folder/source"
    git -C "$root" archive "$commit" | tar -x -C "$folder/source"
    {
        cmake -S "$folder/source" -B "$folder/build" -G Ninja -DCMAKE_BUILD_TYPE=Debug \
            -DCMAKE_CXX_FLAGS_DEBUG=-O1 -DTASKWIRE_BUILD_EXAMPLES=OFF -DTASKWIRE_SHARED_FMT=ON \
            -DTASKWIRE_STATIC_RUNTIME=OFF -DCMAKE_UNITY_BUILD=ON -DCMAKE_UNITY_BUILD_BATCH_SIZE=0 &&
            cmake --build "$folder/build" --target taskwire-cli
    } >"$folder/build.log" 2>&1 || fail "cannot build $1; see $folder/build.log"
    mv "$folder/build/tools/taskwire" "$folder/taskwire"
    rm -r "$folder/source" "$folder/build"
fi
echo "$folder/taskwire"
