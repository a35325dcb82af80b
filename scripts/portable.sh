#!/usr/bin/env bash
# Type-checks the library for macOS and Windows, with the oldest supported Rust. Nothing is linked or run.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

oldest=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
rust=$(scripts/conda.sh rust "$oldest")
for target in aarch64-apple-darwin x86_64-pc-windows-msvc; do
  # The package for Windows declares that system as its dependency.
  std=$(CONDA_OVERRIDE_WIN=10 scripts/conda.sh "rust-std-$target" "$oldest" --no-deps)
  sysroot=$(find "${std%/bin}" -type d -path '*/lib/rustlib')
  RUSTC=$rust/rustc RUSTFLAGS=--sysroot=${sysroot%/lib/rustlib} "$rust/cargo" check --quiet --target "$target" \
    --target-dir "${CARGO_TARGET_DIR:-target}/portable" -p tumult-sim --features check,tokio,futures-io,protocols
done
