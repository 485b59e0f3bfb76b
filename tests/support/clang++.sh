#!/bin/sh
# Runs clang 22 with the standard library of the g++ in PATH. It would otherwise take the system's.
runtime=$(dirname "$(g++ -print-libgcc-file-name)")
exec clang++-22 --gcc-install-dir="$runtime" \
    --start-no-unused-arguments -Wl,-rpath,"$runtime" --end-no-unused-arguments "$@"
