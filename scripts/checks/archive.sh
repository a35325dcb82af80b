#!/usr/bin/env bash
# Tests that an archive of nextest replays the pinned runs in the folder in which the tests run, not in the one in which
# they were built. The arguments select packages for cargo.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

test=planted_rare_defect_fails_if_enabled
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
pinned=$folder/moved/tests/tumult-regressions
mkdir -p "$pinned" && touch "$folder/moved/Cargo.toml"
cargo nextest archive "$@" --test regressions --archive-file "$folder/tests.tar.zst"

# Runs the planted test with its defect, which only a few seeds find.
run() {
  TUMULT_TEST_DEFECT=1 cargo nextest run --archive-file "$folder/tests.tar.zst" --workspace-remap "$folder/moved" \
    --run-ignored all "$test" >"$folder/output" 2>&1
}
fail() {
  cat "$folder/output" >&2
  echo "error: $1" >&2
  exit 1
}
run || fail "the test fails without a pinned run"
if TUMULT_SEEDS=2000 run; then fail "2000 seeds do not find the defect"; fi
sed -n 's/.* REPLAY  TUMULT_REPLAY=\(tm1:[^ ]*\).*/\1/p' "$folder/output" | head -n 1 >"$pinned/regressions__$test.txt"
if run; then fail "the pinned run was not replayed"; fi
grep --quiet ", pinned in " "$folder/output" || fail "the test fails for another reason"
echo "The archive replays pinned runs in the folder of the tests."
