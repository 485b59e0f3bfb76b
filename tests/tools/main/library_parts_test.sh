#!/usr/bin/env bash
# The program links none of the parts of the library that TASKWIRE_PROGRAM_ONLY leaves out.
# Usage: library_parts_test.sh PROGRAM NM
set -euo pipefail

functions=$("$2" --demangle --defined-only "$1" | sed -n 's/^[0-9a-f]* [Tt] //p')
grep -q '^taskwire::client::' <<<"$functions" || { echo "$1 has no symbols" >&2 && exit 1; }
if grep -E '^taskwire::(blocking|loop_client|work_queue)::' <<<"$functions"; then
    echo "the program links these functions, which the quickstart does not compile" >&2
    exit 1
fi
