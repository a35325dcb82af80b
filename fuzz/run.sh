#!/usr/bin/env bash
# Fuzzes one target, or all of them, for the given number of seconds each: fuzz/run.sh 300 [TARGET]
#
# This is equivalent to `cargo fuzz run -s none TARGET` but does not need `cargo fuzz`: without a sanitizer, the same
# flags work on a stable toolchain, and a C++ compiler builds libfuzzer.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

seconds="${1:?fuzz/run.sh SECONDS [TARGET]}"
host="$(rustc -vV | sed -n 's/^host: //p')"
# New inputs that reach new code are written here; corpus/ is committed and stays small.
found="${CARGO_TARGET_DIR:-target}/fuzz-found"

flags="--cfg fuzzing -Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4"
flags+=" -Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Cllvm-args=-sanitizer-coverage-pc-table"
flags+=" -Cllvm-args=-sanitizer-coverage-trace-compares -Ccodegen-units=1"
features=parsers
case ${2:-} in databases | services) features= ;; esac
# With `--target`, RUSTFLAGS do not apply to build scripts.
RUSTFLAGS="$flags" cargo build --release --target "$host" --bins --no-default-features --features "$features"

for target in ${2:-token plan journal history databases services}; do
  mkdir -p "$found/$target"
  "${CARGO_TARGET_DIR:-target}/$host/release/$target" "$found/$target" "corpus/$target" \
    -max_total_time="$seconds" -dict="$target.dict" -artifact_prefix="$found/$target-" -timeout=10 -rss_limit_mb=2048 \
    -max_len=8192 -print_final_stats=1 -verbosity=1
done
