#!/usr/bin/env bash
# Uses the last commit from a git URL, as a new user does: installs the command, and runs an example in another project.
#
# With `--whole`, it installs the optimised command with its simulator, which takes minutes, and tests a new crate with it.
set -euo pipefail
[[ $* =~ ^(--whole)?$ ]] || { echo "error: invalid arguments \`$*\`: expected none, or \`--whole\`" >&2 && exit 2; }
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
checkout=$PWD
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
# The tests that build crates use the same folder and settings, so that common dependencies are built once.
export CARGO_TARGET_DIR=$folder/target CARGO_BUILD_BUILD_DIR=$checkout/target/tmp/built/target
export CARGO_PROFILE_DEV_OPT_LEVEL=0 CARGO_PROFILE_DEV_DEBUG=false PATH=$folder/bin:$PATH

# Cargo cannot fetch from a shallow clone, so it gets a repository with one commit.
repository=$checkout/target/tmp/repository
rm -rf "$repository" && git init --quiet "$repository"
git archive HEAD | tar -x -C "$repository"
git -C "$repository" add --all --force
git -C "$repository" -c user.name=tumult -c user.email=tumult@example.com commit --quiet --message 'The last commit'

cd "$folder"
if (($#)); then
  unset CARGO_BUILD_BUILD_DIR
  TIMEFORMAT='the install took %0U s of user time and %0S s of system time'
  time cargo install --quiet --locked --root "$folder" --git "file://$repository" cargo-tumult
  cargo new --quiet --lib user
  cd user
  CARGO_TARGET_DIR=$folder/other RUSTFLAGS=--cfg=other CARGO_TERM_COLOR=never cargo tumult test 2>&1 | tee log
  diff <(echo user) <(awk '$1 == "Compiling" { print $2 }' log)
  tumult exec --seeds 2 true
  exit
fi

# The release script accepts a program that needs the glibc of Debian 12, and refuses one that needs the next.
check_for_glibc() {
  echo "GLIBC_$1 { global: f; };" >versions
  cc -xc - -shared -Wl,--version-script=versions,-soname=libm.so.6 -o library.so <<<'void f(void) {}'
  cc -xc - -xnone library.so -shared -fPIC -o program <<<'void f(void); void g(void) { f(); }'
  "$checkout/scripts/release/prepare" --check program 2>&1
}
check_for_glibc 2.36
if said=$(check_for_glibc 2.37) || [[ $said != *'needs GLIBC_2.37'* ]]; then
  echo "error: scripts/release/prepare does not refuse a program that needs glibc 2.37: $said" >&2 && exit 1
fi

# Cargo sees no changes in its own checkouts, so it would reuse the crates that it has installed from an earlier commit.
rm -rf "$CARGO_BUILD_BUILD_DIR"/debug/build/{cargo-tumult,tumult-*}/*/fingerprint
cargo install --quiet --locked --debug --no-default-features --root "$folder" --git "file://$repository" cargo-tumult
cargo new --quiet --lib user
cd user
# With the versions and the features that the command uses, the library is not built again.
cp "$checkout/Cargo.lock" .
cargo add --quiet --dev --git "file://$repository" tumult-sim --features check,toon
cargo add --quiet --dev serde --features rc
cargo add --quiet --dev serde_json --features float_roundtrip,preserve_order,unbounded_depth
mkdir tests
cp "$checkout/examples/tests/guide/faults.rs" tests
cargo tumult run
# The command finds the results of the tests in the build folder.
test -f "$(tumult report)"
