#!/usr/bin/env bash
# Installs a package of conda-forge into its own environment in the target folder, and prints the folder of its programs.
# Further arguments are passed to micromamba. CONDA_FOLDER names another folder for the environments.
#
#   scripts/setup/conda.sh cargo-deny 0.19.0
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

package=$1 version=$2
environment=${CONDA_FOLDER:-$PWD/target/conda}/$package-$version
if ! [ -f "$environment/installed" ]; then
  if ! command -v micromamba >/dev/null; then
    echo "error: $package $version is missing: install it, or install micromamba and repeat the command" >&2
    exit 1
  fi
  rm -rf "$environment"
  micromamba create --quiet --yes --prefix "$environment" --channel conda-forge "$package=$version" "${@:3}" >&2
  touch "$environment/installed"
fi
echo "$environment/bin"
