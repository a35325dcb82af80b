#!/usr/bin/env bash
# Counts the instructions of a message between two native processes, and fails if they are more than 5 % above `expected`.
# Unlike a time, this number is the same on a busy machine. A new version of Rust may change it: then update it here.
#
# The arguments are passed to cargo, for example to build other packages in the same step. Requires valgrind.
# BUDGET names an executable of the benchmark that is built already.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/common/shell.sh
expected=1181 # in the release profile; docs/contributing/benchmarks.md has the current number

budget=${BUDGET:-$(
  cargo test --quiet --release --no-run --message-format=json "$@" -p tumult-sim --bench budget | executable_of budget
)}
# Prints the instructions of a number of equal runs.
count() {
  RUNS=$1 valgrind --tool=callgrind --callgrind-out-file=/dev/null "$budget" pingpong 2>&1 >/dev/null |
    sed -n 's/.*Collected : //p'
}
messages=$(RUNS=1 "$budget" pingpong | awk '{ print $3 }')
one=$(count 1)
two=$(count 2)
actual=$(((two - one) / messages))
echo "A message takes $actual instructions (expected: $expected)."
if ((actual * 100 > expected * 105)); then
  fail "that is more than 5 % above the expected number: find out which change needs them, or update it"
fi
