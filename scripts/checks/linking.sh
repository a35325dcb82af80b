#!/usr/bin/env bash
# Tests unmodified programs in executables that are linked in other ways than by default. Only the test target is built in
# that way, with the libraries of the release profile.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/common/shell.sh
cd tests
export RUSTFLAGS=-Cembed-bitcode=yes

# Builds a test target with further options of the compiler, and prints its path.
built() {
  cargo rustc --quiet --release --message-format=json-render-diagnostics --package tumult-tests --test "$1" -- "${@:2}" |
    executable_of "$1"
}

# Link-time optimisation must keep the definitions of libc's functions.
program=$(built hosted -Clto=thin -Copt-level=1)
"$program" --quiet

# An executable with a fixed address cannot be mapped again for each process.
program=$(built isolation -Crelocation-model=static -Copt-level=0)
# The failure is intended, so it stays out of the results that `cargo tumult report` shows.
results=$(mktemp -d)
trap 'rm -rf "$results"' EXIT
if output=$(TUMULT_OUT=$results "$program" programs_whose_coverage 2>&1) || [[ $output != *'can run at one address only'*'.shares_statics()'* ]]; then
  printf '%s\nerror: an executable with a fixed address is not refused with the reason and the fix\n' "$output" >&2
  exit 1
fi
echo "An executable with a fixed address is refused."
