#!/usr/bin/env bash
# Type-checks a crate with each kind of test for macOS and Windows, with the oldest supported Rust. Then runs it here: as usual,
# and linked statically, which is a platform without unmodified programs. With `--check`, it runs nothing.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

oldest=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
rust=$(scripts/setup/conda.sh rust "$oldest")
for target in aarch64-apple-darwin x86_64-pc-windows-msvc; do
  # The package for Windows declares that system as its dependency.
  std=$(CONDA_OVERRIDE_WIN=10 scripts/setup/conda.sh "rust-std-$target" "$oldest" --no-deps)
  sysroot=$(find "${std%/bin}" -type d -path '*/lib/rustlib')
  # Users see the warnings of a dependency that they name by its path.
  RUSTC=$rust/rustc RUSTFLAGS="--sysroot=${sysroot%/lib/rustlib} --deny=warnings" "$rust/cargo" check --quiet \
    --target "$target" --target-dir "${CARGO_TARGET_DIR:-target}/portable" -p tumult-platforms --all-targets
done
[ "${1:-}" != --check ] || exit 0

PATH=$(scripts/setup/servers.sh redis):$PATH
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$PWD/target}/portable
# These runs are short, so optimisation would only delay them.
test=(cargo test --quiet -p tumult-platforms --test kinds --target x86_64-unknown-linux-gnu --config profile.dev.opt-level=0)
scripts/platforms/skips.sh nothing "${test[@]}"
RUSTFLAGS=-Ctarget-feature=+crt-static scripts/platforms/skips.sh 'programs|executables' "${test[@]}"
