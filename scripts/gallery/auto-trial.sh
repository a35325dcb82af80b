#!/usr/bin/env bash
# Installs a service of gallery/auto in gallery/target/auto, and searches it with `auto`. A repetition continues the search.
# TUMULT names the command; default: a release build.
#
#   scripts/gallery/auto-trial.sh isso [TIME]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

root=$PWD name=${1:-}
if ! [ -f "gallery/auto/$name/test.toml" ]; then
  echo "error: unknown service \`$name\`: name a directory of gallery/auto" >&2
  exit 2
fi
[ -n "${TUMULT:-}" ] || cargo build --quiet --release -p cargo-tumult
tumult=$(realpath "${TUMULT:-target/release/tumult}")
PATH=$(scripts/setup/servers.sh postgres):$PATH
mkdir -p gallery/target/auto
cp --recursive --update "gallery/auto/$name" gallery/target/auto
cd "gallery/target/auto/$name"

install_python() {
  [ -d .venv ] || python3 -m venv .venv
  .venv/bin/pip install --quiet --disable-pip-version-check "$@"
}

driver=psycopg2-binary==2.9.10
case $name in
  bugsink) install_python bugsink==2.6.2 $driver ;;
  chroma) install_python chromadb==1.5.9 ;;
  garage) ln --symbolic --force --no-dereference "$(dirname "$("$root/scripts/setup/conda.sh" garage 2.2.0)")" env ;;
  isso) install_python isso==0.14.0 ;;
  radicale) install_python radicale==3.9.0 ;;
  roundup) install_python roundup==2.6.0 $driver ;;
  rustypaste) cargo install --quiet --locked --root . rustypaste@0.18.1 ;;
  synapse) install_python matrix-synapse==1.163.2 $driver ;;
esac
TUMULT_OUT=$PWD/out "$tumult" run test.toml --search auto --time "${2:-15m}"
