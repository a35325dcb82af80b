#!/usr/bin/env bash
# Checks the published packages as their users meet them: the licences and sources of all dependencies, the public API
# compared with the latest release, the oldest supported Rust, and the oldest dependencies that the libraries allow.
#
# Usage: scripts/release/compatibility.sh RELEASE
#
# The script installs the tools that are missing.
# Advisories need a database from the network: `cargo deny check advisories`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
release=${1:?pass the commit of the latest release, which is RELEASE in .ci/steps}
libraries=(tumult-{macros,marks,check,sim} crates/{base,executables,images,interpose,journal,kernel,linux,oracle,protocols,runner,runtime,scenario,tumult-presets})

if ! cargo deny --version >/dev/null 2>&1; then
  PATH=$(scripts/setup/conda.sh cargo-deny 0.19.0):$PATH
fi
cargo deny check bans licenses sources

if ! cargo semver-checks --version >/dev/null 2>&1; then
  # It is built from its source, so it is kept outside the target folder. Optimising it would take ten more minutes.
  tools=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/tumult-tools
  PATH=$tools/bin:$PATH
  env -u CARGO_TARGET_DIR -u RUSTFLAGS cargo install --quiet --locked --debug --root "$tools" cargo-semver-checks@0.51.0 \
    --config 'profile.dev.package."*".opt-level=0' --config profile.dev.debug=false
fi
single=$(realpath --canonicalize-missing "${CARGO_TARGET_DIR:-target}/single-crate")
scripts/release/single_crate "$single/current"
if git rev-parse --quiet --verify "$release^{commit}" >/dev/null; then
  released=$single/released
  rm -rf "$released" && mkdir "$released"
  git archive "$release" | tar -x -C "$released"
  scripts/release/removals.sh "$released"
  "$released/scripts/release/single_crate" "$released-single"
  # These parts are public modules only in the copy, and users cannot name them.
  sed -i -E 's/^pub mod tumult_(journal|linux);/#[doc(hidden)] &/' "$released-single/src/lib.rs"
  # Without `--release-type`, a new minor version of 0.x would allow every break. Macros have no signatures to compare.
  cargo semver-checks --release-type minor --package tumult-sim \
    --manifest-path "$single/current/Cargo.toml" --baseline-root "$released-single"
  cargo semver-checks --release-type minor --package tumult-check --baseline-root "$released/tumult-check"
else
  echo "skipped: this clone lacks the revision $release, with which the public API is compared"
fi

oldest=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
if toolchain=$(rustup toolchain list 2>/dev/null | grep --max-count=1 --only-matching "^${oldest}[.-][^ ]*"); then
  rustc=$(rustup which --toolchain "$toolchain" rustc)
else
  rustc=$(scripts/setup/conda.sh rust "$oldest")/rustc
fi

# A workspace of the libraries alone, without the dependencies of their tests, which require newer versions. Its folder is
# constant, so that a later run builds only changes. Only the direct dependencies have their oldest versions, because
# those of others are not under our control. The option is unstable, and only resolving versions uses it.
target=$(realpath --canonicalize-missing "${CARGO_TARGET_DIR:-target}/oldest")
rm -rf "$target/libraries"
mkdir -p "$target/libraries"
cp --parents --recursive --dereference --preserve=timestamps "${libraries[@]}" "$target/libraries"
{
  printf '[workspace]\nresolver = "3"\nmembers = ["tumult-*", "crates/*"]\n\n'
  sed -n '/^\[workspace.package\]/,/^\[profile/p' Cargo.toml | sed '$d'
} >"$target/libraries/Cargo.toml"
cd "$target/libraries"
sed -i '/^\[dev-dependencies\]/,/^\[/{/^\[dev-dependencies\]/d;/^\[/!d}; /^\[\[bench\]\]/,/^$/d' {tumult-*,crates/*}/Cargo.toml
RUSTC_BOOTSTRAP=1 cargo update --quiet -Z direct-minimal-versions
features=check,images,tokio,futures-io,proptest,protocols,regex,servers,toon
RUSTC=$rustc CARGO_TARGET_DIR=$target "$(dirname "$rustc")/cargo" check --quiet --workspace --features "tumult-sim/${features//,/,tumult-sim/}"
echo "The libraries compile with $("$rustc" --version) and their oldest dependencies."
