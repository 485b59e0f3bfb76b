#!/usr/bin/env bash
# Writes the generated files of tools/ into a folder: those of taskwire-manual, and taskwire(7).
# Usage: write.sh TASKWIRE_MANUAL FOLDER
set -euo pipefail
docs=$(cd "$(dirname "$0")/../../docs" && pwd)
cd "$2"
"$1"
mkdir -p packaging/share/man/man7
{
    cat <<'END'
'\" t
.\" Generated from pages in docs/ by the target `manual`.
.TH TASKWIRE 7 "" taskwire "taskwire manual"
.nh
.ad l
.SH NAME
taskwire \- what happens to a task
END
    for page in task-life commands handlers failures; do
        sed -E 's/^# .*/\U&/' "$docs/$page.md" | lowdown -Tman --out-no-smarty --nroff-nolinks
    done
    printf '%s\n' '.SH SEE ALSO' '.BR taskwire (1),' '.BR taskwire\-producer (1),' '.BR taskwire\-worker (1)'
} >packaging/share/man/man7/taskwire.7
