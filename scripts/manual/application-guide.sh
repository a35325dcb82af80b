#!/usr/bin/env bash
# Follows the guides for deployments: runs the commands of docs/deployment.md, docs/beyond-auto.md, docs/deploys.md and
# docs/auto.md, and compares their output with the pages. The test `containers` searches the shop's Compose file.
#
# Requires postgres and python3 in PATH, and the command `tumult` in target/debug.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/common/shell.sh
python3 -c 'import ensurepip' 2>/dev/null || install_package python3-venv
root=$PWD
folder=$(mktemp -d)
output=$folder/output
trap 'cat "$output"; rm -rf "$folder"' EXIT
# The pages show the first finding of each search.
export PATH=${CARGO_TARGET_DIR:-$PWD/target}/debug:$PATH TUMULT_EXPLAIN=off TUMULT_FAIL_FAST=1
export PIP_CONSTRAINT=$folder/constraints
unset CARGO_TARGET_DIR TUMULT_OUT CI
echo psycopg2-binary==2.9.13 >"$PIP_CONSTRAINT"

# block LANGUAGE NUMBER: prints that code block of the current page.
block() {
  awk -v start="\`\`\`$1" -v wanted="$2" '/^```/ { inside = $0 == start && ++count == wanted; next }
    inside { print; found = 1 } END { exit !found }' "$root/docs/$page" || fail "$page has no block $2 of \`$1\`"
}

# run NUMBER STATUS: runs a block of commands, which must end with this exit status.
run() {
  local commands status=0
  commands=$(block sh "$1")
  bash -ec "$commands" >"$output" 2>&1 || status=$?
  [ "$status" = "$2" ] || fail "block $1 of $page has exited with $status instead of $2"
}

# Times and counts depend on the versions of Python and PostgreSQL, so they are not compared.
without_numbers() {
  sed -E 's/[0-9][0-9.]*/N/g; s/ +/ /g'
}

# shows NUMBER: checks that the output has the lines of a block in their order, each up to its first ellipsis.
shows() {
  local shown line rest
  shown=$(block text "$1" | without_numbers)
  rest=$(without_numbers <"$output")
  while read -r line; do
    line=${line%%…*}
    [[ $rest == *"$line"* ]] || fail "$page shows \`$line\`, which is not in the output, or not in its place"
    rest=${rest#*"$line"}
  done <<<"$shown"
}

cd "$folder"
ln -s "$root" tumult

page=deployment.md
run 1 0
cd shop
block toml 1 | diff - programs.toml
block toml 2 | diff - containers.toml
run 2 1
shows 1
run 3 0
shows 2

page=beyond-auto.md
run 1 1
shows 1

page=deployment.md
run 4 0
shows 3
tumult run shop.toml --seeds 2 --strict >"$output" 2>&1

page=deploys.md
{ block toml 1 && cat programs.toml; } >with-deploy
mv with-deploy programs.toml
git config user.name reader
git config user.email reader@localhost
run 1 1
shows 1

page=auto.md
cp "$root/crates/tumult-simulator/tests/files/notes.py" .
block toml 1 >notes.toml
run 1 1
shows 1
