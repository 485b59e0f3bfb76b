#!/usr/bin/env bash
# After an unreported missing feature, the test program prints it, reaches its summary, and fails.
# Usage: exit_test.sh COMMAND...  (one that runs the suite "exit")
set -u
for subcase in local static unwinding throwing-callback; do
    output=$("$@" --subcase="$subcase" 2>&1)
    status=$?
    if [[ $status != 1 || $output != *"the header 'CC'"* || $output != *SUCCESS*FAILED:* ]]; then
        printf '%s: status %s\n%s\n' "$subcase" "$status" "$output"
        exit 1
    fi
done
