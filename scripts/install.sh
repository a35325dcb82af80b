#!/usr/bin/env bash
# Uses the last commit from a git URL, as a new user does: installs the command, and runs an example in another project.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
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
cargo install --quiet --locked --debug --no-default-features --root "$folder" --git "file://$repository" cargo-tumult
cargo new --quiet --lib user
cd user
# With the versions and the features that the command uses, the library is not built again.
cp "$checkout/Cargo.lock" .
cargo add --quiet --dev --git "file://$repository" tumult-sim --features check,toon
cargo add --quiet --dev serde --features rc
mkdir tests
cp "$checkout/examples/tests/guide/faults.rs" tests
cargo tumult run
# The command finds the results of the tests in the build folder.
test -f "$(cargo tumult report)"
