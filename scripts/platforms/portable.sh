#!/usr/bin/env bash
# Type-checks a crate with each kind of test for macOS and Windows. Then runs it here: as usual,
# and linked statically, which is a platform without unmodified programs. With `--check`, it runs nothing.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

# Users see the warnings of a dependency that they name by its path.
RUSTFLAGS=--deny=warnings scripts/platforms/cross/cargo check --quiet -p tumult-platforms --all-targets \
  --target={aarch64-apple-darwin,x86_64-pc-windows-msvc} --target-dir "${CARGO_TARGET_DIR:-target}/portable"
[ "${1:-}" != --check ] || exit 0

PATH=$(scripts/setup/servers.sh redis):$PATH
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$PWD/target}/portable
# These runs are short, so optimisation would only delay them.
test=(cargo test --quiet -p tumult-platforms --test kinds --target x86_64-unknown-linux-gnu --config profile.dev.opt-level=0)
scripts/platforms/skips.sh nothing "${test[@]}"
RUSTFLAGS=-Ctarget-feature=+crt-static scripts/platforms/skips.sh 'programs|executables' "${test[@]}"
