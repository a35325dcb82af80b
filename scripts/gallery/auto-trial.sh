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

# Installs the previous release in `old`. It borrows the libraries of the new one.
install_old_python() {
  [ -d old ] || python3 -m venv --without-pip old
  realpath .venv/lib/python3*/site-packages >"$(echo old/lib/python3*/site-packages)/libraries.pth"
  .venv/bin/pip --python old/bin/python install --quiet --disable-pip-version-check "$@"
}

# install_conda FOLDER PACKAGE VERSION
install_conda() {
  ln --symbolic --force --no-dereference "$(dirname "$("$root/scripts/setup/conda.sh" "$2" "$3")")" "$1"
}

install_crate() {
  cargo install --quiet --locked --root . "$@"
}

driver=psycopg2-binary==2.9.10
case $name in
  atuin-server) install_crate --debug atuin-server@18.24.4 ;;
  bugsink) install_python bugsink==2.6.2 $driver ;;
  chroma) install_python chromadb==1.5.9 ;;
  dufs) install_crate --debug dufs@0.49.0 ;;
  garage) install_conda env garage 2.2.0 ;;
  isso) install_python isso==0.14.0 ;;
  # With SQLAlchemy 2.1, a search for members fails.
  mailman)
    install_python mailman==3.3.10 sqlalchemy==2.0.59
    install_old_python mailman==3.3.9
    ;;
  microbin) install_crate --debug microbin@2.1.4 ;;
  mlflow)
    install_python mlflow==3.19.0 psycopg2-binary==2.9.13
    install_old_python mlflow==3.18.2
    ;;
  ntfy)
    install_conda new ntfy 2.21.0
    install_conda old ntfy 2.17.0
    ;;
  prefect)
    install_python prefect==3.10.0 orjson==3.13.0
    install_old_python prefect==3.9.9
    ;;
  pulpcore)
    install_python 'pulpcore[s3]==3.126.2' django_storages==1.14.6 psycopg-binary==3.3.11
    install_old_python pulpcore==3.123.1
    install_conda minio minio-server 2025.01.20.14.49.07
    ;;
  radicale) install_python radicale==3.9.0 ;;
  roundup) install_python roundup==2.6.0 $driver ;;
  rustypaste) install_crate rustypaste@0.18.1 ;;
  synapse) install_python matrix-synapse==1.163.2 $driver ;;
esac
TUMULT_OUT=$PWD/out "$tumult" run test.toml --search auto --time "${2:-15m}"
