#!/usr/bin/env bash
# Follows docs/applications.md: finds the lost order of examples/shop, and fixes the worker.
#
# Requires postgres and python3 in PATH, and the command `tumult` in target/debug.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/common/shell.sh
python3 -c 'import ensurepip' 2>/dev/null || install_package python3-venv
folder=$(mktemp -d)
trap 'cat "$folder/output"; rm -rf "$folder"' EXIT
export PATH=${CARGO_TARGET_DIR:-$PWD/target}/debug:$PATH TUMULT_EXPLAIN=off TUMULT_OUT=$folder/out
cp examples/shop/* "$folder"
cd "$folder"
python3 -m venv .venv >output
.venv/bin/pip install --quiet psycopg2-binary==2.9.13

tumult run shop.toml >output 2>&1 && exit 1
grep --quiet '^ WHAT  *LOST' output
grep --quiet 'worker -> db  *Query COMMIT' output
sed --in-place '/database.commit()/d' shop.py
tumult run shop.toml --seeds 2 --strict >output 2>&1
