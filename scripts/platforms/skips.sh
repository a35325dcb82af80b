#!/usr/bin/env bash
# Runs tests/platforms, and checks that exactly the tests of the named modules are skipped, and fail in strict mode.
#
#   scripts/platforms/skips.sh 'programs|executables' cargo test -p tumult-platforms --target TARGET
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/common/shell.sh
(($# >= 2)) || fail 'expected a pattern for modules, and the command that runs the tests'
modules=$1
shift

passing=$("$@" 2>&1) || fail "some tests fail: $passing"
strict=$(TUMULT_STRICT=1 "$@" 2>&1) || true
# The two names of a failure mode's test share one run, and so one warning.
names() {
  grep -v '::planted_panic::' | sort || true
}
# A warning can interrupt the line of another test.
skipped=$({ grep -oP 'warning: \K\S+(?=: skipped: .*docs/reference/platforms.md)' <<<"$passing" || true; } | names)
expected=$("$@" -- --list --format terse | sed -nE "s/^(($modules)::.*): test$/\1/p" | grep -v '::prevent$' | names || true)
[ "$skipped" = "$expected" ] || fail "expected skips of [$expected], but found [$skipped]: $passing"
for test in $expected; do
  grep -qxF "    $test" <<<"$strict" || fail "\`$test\` is skipped, but passes in strict mode: $strict"
done
echo "Skipped as expected: $(wc -w <<<"$skipped") tests."
