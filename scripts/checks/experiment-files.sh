#!/usr/bin/env bash
# Uses an experiment file as a user without Rust does: runs it, reads its results, replays and pins a failure.
#
# Requires redis-server in PATH, and the command `tumult` in the folder that the argument names (default: target/debug).
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
export PATH=${1:-${CARGO_TARGET_DIR:-$PWD/target}/debug}:$PATH TUMULT_EXPLAIN=off
unset TUMULT_OUT
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
file="my files/redis.toml"
mkdir "$folder/my files"
cp crates/tumult-simulator/tests/files/redis.toml "$folder/$file"
cd "$folder"
# Neither the command nor a line that it prints can use cargo.
ln -s /bin/false cargo
export PATH=$folder:$PATH CARGO=$folder/missing

# expect STATUS TEXT COMMAND...: the command must exit with STATUS, and print TEXT.
expect() {
  local status=0
  "${@:3}" >output 2>&1 || status=$?
  if ((status != $1)) || ! grep --quiet --fixed-strings -- "$2" output; then
    cat output
    echo "error: \`${*:3}\` exited with $status; expected $1 and \`$2\`" >&2
    exit 1
  fi
}

expect 0 '1 experiment: all passed' tumult run "$file" --seeds 1
expect 0 'redis survives a power loss' tumult evidence --framework DORA
expect 0 'storage' tumult estimates
expect 0 'report.html' tumult report
expect 0 'redis_survives_a_power_loss' cat target/tumult/report.html

sed --in-place 's/--appendonly yes/--appendonly no/' "$file"
expect 1 '1 experiment: 1 failed' tumult run "$file" --disk posix
replay=$(sed --quiet 's/^ REPLAY  //p' output)
pin=$(sed --quiet 's/^ PIN  *//p' output)
expect 1 'redis_survives_a_power_loss fails with seed' sh -c "$replay"
expect 1 "--file 'my files/redis.toml'" tumult merge target/tumult --output merged
expect 1 'redis_survives_a_power_loss fails with seed' sh -c "$(sed --quiet 's/^REPLAY  //p' output)"
expect 1 'name this file with `--file`' sh -c "${replay% --file *}"
expect 0 'pinned in my files/tumult-regressions/' sh -c "$pin"
expect 1 ', pinned in my files/tumult-regressions/' tumult run "$file"

sed --in-place 's/--appendonly no/--appendonly yes/' "$file"
expect 0 'redis_survives_a_power_loss passes with seed' sh -c "$replay"
echo 'experiment files work without Rust'
