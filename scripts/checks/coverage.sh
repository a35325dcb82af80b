#!/usr/bin/env bash
# Tests that coverage reports contain the code that only simulated programs run.
#
# The script builds one test as `cargo llvm-cov` does, and reads its profiles with LLVM's tools: those of rustup's
# component `llvm-tools`, or else those of Debian sid, which requires root.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/common/shell.sh

# Runs a tool of the compiler's version of LLVM. Others may not know its format of profiles.
llvm() {
  local own version
  own=$(rustc --print target-libdir)/../bin/llvm-$1
  version=$(rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p')
  if [ -x "$own" ]; then
    "$own" "${@:2}"
  else
    ROOT_PACKAGES=llvm-$version ROOT_SHARES=$profiles:${program%/*} scripts/setup/root sid "llvm-$1-$version" "${@:2}"
  fi
}

profiles=$(mktemp -d)
trap 'rm -rf "$profiles"' EXIT

program=$(cargo rustc --quiet --message-format=json --package tumult-tests --test isolation -- -C instrument-coverage |
  executable_of isolation)
(cd tests && TUMULT_CHECK=off LLVM_PROFILE_FILE=$profiles/%p-%m.profraw "$program" --quiet programs_whose_coverage)
llvm profdata merge --sparse "$profiles"/*.profraw --output "$profiles/merged"
llvm cov export --format=lcov --instr-profile "$profiles/merged" "$program" >"$profiles/report"

# Checks how often a function of the test ran.
ran() {
  if ! grep --quiet "^FNDA:$2,.*9isolation$1" "$profiles/report"; then
    echo "error: the function \`${1#?}\` did not run $2 times:" >&2
    grep "^FNDA:.*9isolation" "$profiles/report" >&2
    exit 1
  fi
}
ran 9simulated 4 # two processes in each of two seeds
ran 6counts 0    # another test calls it
echo "The coverage report contains the simulated programs."
