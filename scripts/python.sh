#!/usr/bin/env bash
# Installs a Python package into its own environment in the target folder, and prints the path of its interpreter.
#
#   scripts/python.sh duckdb 2.0.0
#
# As root on Debian, the script installs python3-venv if it is missing.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/common/shell.sh

package=$1 version=$2
environment=${CARGO_TARGET_DIR:-target}/python/$package-$version
if ! [ -f "$environment/installed" ] || ! "$environment/bin/python" -c "" 2>/dev/null; then
  python3 -c 'import ensurepip' 2>/dev/null || install_package python3-venv
  python3 -m venv "$environment"
  "$environment/bin/pip" install --quiet --disable-pip-version-check "$package==$version" >&2
  touch "$environment/installed"
fi
realpath --no-symlinks "$environment/bin/python"
