#!/usr/bin/env bash
# Checks that runs of Redis, PostgreSQL and etcd under faults give the same hashes: on an idle machine, beside busy
# processes, with another environment and working directory, and with two jobs. Then checks that memory does not grow,
# and that 200 runs of each of five programs continue from snapshots: idle, and then busy under the filter of a container.
#
#   scripts/checks/repeat_servers.sh [SEEDS [SERVER]...]   the default is 100 seeds of each server; with arguments, only the hashes
#
# The servers must be in PATH: see scripts/setup/servers.sh. CARGO names a program that is called in place of cargo.
# On a shared machine, BUSY_NICENESS=19 lowers the priority of the busy processes.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/common/shell.sh

seeds=${1:-100} servers=("${@:2}")
((${#servers[@]})) || servers=(redis postgres etcd)
executable() {
  "${CARGO:-cargo}" test --quiet --no-run --message-format json -p tumult-server-tests --test "$1" | executable_of "$1"
}
tests=$(executable servers)
results=$(mktemp -d)
busy=()
trap '((${#busy[@]} == 0)) || kill "${busy[@]}"; rm -rf "$results"' EXIT

# record CONDITION JOBS [VARIABLE=VALUE]...
record() {
  env "${@:3}" TUMULT_TEST_SERVER="$server" TUMULT_TEST_SEEDS="$seeds" TUMULT_TEST_JOBS="$2" TUMULT_TEST_HASHES="$results/$1" \
    "$tests" --ignored --exact determinism::records_hashes >"$results/output" 2>&1 || { cat "$results/output" && exit 1; }
  sort --unique --output "$results/$1" "$results/$1"
  local count
  count=$(wc --lines <"$results/$1")
  ((count == seeds)) || fail "$server, $1: $count hashes for $seeds seeds"
  diff "$results/idle" "$results/$1" || fail "$server, $1: these seeds gave other hashes"
  echo "$server, $1: $count seeds, $(cksum <"$results/$1")"
}

# while_busy COMMAND...
while_busy() {
  for _ in $(seq "$(nproc)"); do
    nice -n "${BUSY_NICENESS:-0}" sh -c 'while :; do :; done' &
    busy+=($!)
  done
  "$@"
  kill "${busy[@]}"
  busy=()
}

for server in "${servers[@]}"; do
  rm -f "$results"/*
  record idle 1
  while_busy record busy 1
  (cd "$results" && record elsewhere 1 PADDING="$(printf '%5000s' '')" TZ=Asia/Tokyo LC_ALL=C.UTF-8 PGPORT=1 GOMAXPROCS=7)
  record two-jobs 2
done

if (($# == 0)); then
  "$tests" --ignored --exact --nocapture determinism::memory_does_not_grow_over_a_thousand_runs
  programs=$(executable programs)
  TUMULT_TEST_SEEDS=10 "$programs" --test-threads=1 snapshots::
  while_busy env TUMULT_TEST_SEEDS=10 TUMULT_TEST_CONTAINER=1 "$programs" snapshots::
fi
