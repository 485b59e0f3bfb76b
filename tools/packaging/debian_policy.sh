#!/usr/bin/env bash
# Arranges the installed components as Debian wants them.
# Usage: debian_policy.sh STAGE VERSION PACKAGER ASIO_FOLDER
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
stage=$1 version=$2 packager=$3 asio=$4

document() { # document COMPONENT PACKAGE USED_PACKAGE...
    local doc=$stage/$1/usr/share/doc/$2
    install -D -m 644 "$here/copyright" "$doc/copyright"
    "$here/licences.sh" "$doc" "${@:3}"
    gzip -9n <"$here/../../lib/CHANGELOG.md" >"$doc/NEWS.gz"
    printf 'taskwire (%s) unstable; urgency=medium\n\n  * See NEWS.gz.\n\n -- %s  %s\n' "$version" \
        "$packager" "$(date -Ru -d "@${SOURCE_DATE_EPOCH:-$EPOCHSECONDS}")" | gzip -9n >"$doc/changelog.gz"
}

if [[ -d $stage/dev ]]; then
    document dev libtaskwire-dev libasio-dev
    # The archive holds a part of Asio, and the next Debian has another version.
    mkdir "$stage/dev/usr/include/taskwire/bundled"
    cp -r "$asio/asio" "$asio/asio.hpp" "$stage/dev/usr/include/taskwire/bundled"
    find "$stage/dev" -name '*.a' -exec strip --strip-debug {} +
fi

if [[ -d $stage/doc ]]; then
    document doc taskwire-doc furo sphinx-common python3-pygments
fi

if [[ -d $stage/tools ]]; then
    document tools taskwire libasio-dev libcli11-dev libhttp-parser-dev \
        libutfcpp-dev nlohmann-json3-dev libstdc++6
    gzip -9nr "$stage/tools/usr/share/man"
    mv "$stage"/tools/usr/share/zsh/{site-functions,vendor-completions}
fi
chmod -R u=rwX,go=rX "$stage"
