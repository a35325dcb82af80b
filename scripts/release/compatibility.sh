#!/usr/bin/env bash
# Checks the published packages as their users meet them: the licences and sources of all dependencies, the public API
# compared with revisions (default: main), the oldest supported Rust, and the oldest dependencies that the libraries
# allow.
#
# The script installs the tools that are missing.
# Advisories need a database from the network: `cargo deny check advisories`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
libraries=(tumult-{macros,marks,check,sim} crates/{base,executables,images,interpose,journal,kernel,linux,protocols,runner,runtime,scenario})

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
for revision in "${@:-main}"; do
  if ! git rev-parse --quiet --verify "$revision^{commit}" >/dev/null; then
    echo "skipped: this clone lacks the revision $revision, with which the public API is compared"
    continue
  fi
  released=$single/$(git rev-parse --short "$revision")
  if [ ! -d "$released" ]; then
    mkdir "$released" && git archive "$revision" | tar -x -C "$released"
  fi
  baseline=$released/tumult-sim
  if [ -d "$released/crates" ]; then
    baseline=$released-single && "$(find "$released/scripts" -name single_crate)" "$baseline"
    # This part is a public module only in the copy, and users cannot name it.
    sed -i 's/^pub mod tumult_linux;/#[doc(hidden)] &/' "$baseline/src/lib.rs"
  fi
  # Macros have no signatures to compare.
  cargo semver-checks --manifest-path "$single/current/Cargo.toml" --baseline-root "$baseline" --package tumult-sim
  if [ -d "$released/tumult-check" ]; then
    cargo semver-checks --baseline-root "$released/tumult-check" --package tumult-check
  fi
done

oldest=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
if rustup toolchain list 2>/dev/null | grep --quiet "^$oldest"; then
  rustc=$(rustup which --toolchain "$oldest" rustc)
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
features=check,images,tokio,futures-io,proptest,protocols,regex,toon
RUSTC=$rustc CARGO_TARGET_DIR=$target "$(dirname "$rustc")/cargo" check --quiet --workspace --features "tumult-sim/${features//,/,tumult-sim/}"
echo "The libraries compile with $("$rustc" --version) and their oldest dependencies."
