#!/usr/bin/env bash
# Lints the project's scripts: shellcheck, flake8 and mypy.
# Usage: scripts_test.sh ROOT
set -euo pipefail
cd "$1"
find .ci fuzz tests tools -type f \( -name '*.sh' -o -name run \) -exec shellcheck -x {} +
/usr/bin/python3 -m flake8 fuzz lib tests tools
/usr/bin/python3 -m mypy --cache-dir=/dev/null --disallow-untyped-defs --ignore-missing-imports lib
