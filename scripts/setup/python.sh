#!/usr/bin/env bash
# Installs Python packages into their own environment in the target folder, and prints the path of its interpreter.
#
#   scripts/setup/python.sh duckdb 2.0.0 [PACKAGE VERSION]...
#
# As root on Debian, the script installs python3-venv if it is missing.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/common/shell.sh

mapfile -t requirements < <(printf '%s==%s\n' "$@")
environment=${CARGO_TARGET_DIR:-target}/python/$(IFS=- && echo "$*")
if ! [ -f "$environment/installed" ] || ! "$environment/bin/python" -c "" 2>/dev/null; then
  python3 -c 'import ensurepip' 2>/dev/null || install_package python3-venv
  python3 -m venv "$environment"
  "$environment/bin/pip" install --quiet --disable-pip-version-check "${requirements[@]}" >&2
  touch "$environment/installed"
fi
realpath --no-symlinks "$environment/bin/python"
